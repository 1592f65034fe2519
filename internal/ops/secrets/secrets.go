package secrets

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Manager finds out which of this host's secrets the cluster accepts, and keeps the host's certificates and the signed
// keys in etcd in line with that.
type Manager struct {
	Settings *settings.Settings // IgnoreDropped changes its secrets
	Starting bool               // this host's etcd is about to start

	// Choose also works without these two. It then neither reads the cluster's record of dropped secrets nor warns.
	Store    func(cluster joiner.ID) etcdapi.Store
	Reporter *logging.Reporter
}

// Choose decides which secret signs the next renewal of the certificates, and which CAs the host stops trusting. Only
// during a rotation does it call observe and probe the members.
//
// It writes no file, but changes Settings.Certs, which all copies of the settings share. It stores the choice there,
// for the next call of Renew, and removes dropped secrets both from there and from Settings.CAs.
func (sm Manager) Choose(ctx context.Context, observe func() joiner.Observation) rotation.Choice {
	certs := sm.Settings.Certs
	if certs == nil {
		return rotation.Choice{}
	}

	certs.Signer = nil
	certs.Drop = nil
	certs.After = ""
	if state := stateOf(certs); state.HasSingleSecret() {
		return rotation.Choice{Signs: state.Secrets[0]}
	}

	o := observe()
	members, size := sm.whoMustAccept(o)
	status, _ := joiner.StatusOf(sm.Settings.Policy, o)
	seen, dropped := sm.ask(ctx, status, members, size)
	sm.IgnoreDropped(dropped)
	state := stateOf(certs)
	state.KnowsNoMembers = size == 0
	state.InGroup = sm.Settings.Policy.Group
	if o.Disk.State == joiner.DiskFresh { // no etcd has ever used this host's certificate
		state.Signs = ""
	}

	choice := rotation.Choose(state, seen)
	certs.Signer = certs.CAs.ByID(choice.Signs)
	certs.After = choice.FormerSecret
	certs.Drop = slices.DeleteFunc(state.Trusts, func(id string) bool { return slices.Contains(choice.StillTrusted, id) })
	return choice
}

// stateOf describes the secrets in a host's files: those in the secret file, those in the CA file after a renewal, and
// the signer and the former secret of the member's certificate.
func stateOf(certs *membercerts.Host) rotation.Host {
	return rotation.Host{Secrets: certs.CAs.IDs(), Trusts: certs.Trusted(), Signs: certs.SigningSecretID(time.Now()), FormerSecret: certs.Dir.FormerSecretID()}
}

// whoMustAccept returns the members that have to accept this host's certificate. This host's own member is left out if
// it is about to start, because it will then read the updated CA file. memberCount includes that member in either case,
// and is 0 if no member list is known.
func (sm Manager) whoMustAccept(o joiner.Observation) (members []joiner.Member, memberCount int) {
	s, found := joiner.StatusOf(sm.Settings.Policy, o)
	members, self := s.Cluster.Members, s.Self
	ownClusterAnswers := found && s.Quorum && s.Cluster.ID == o.Disk.ClusterID
	if o.Disk.State == joiner.DiskData && !ownClusterAnswers {
		members, self = o.Disk.Members, o.Disk.MemberID
	}
	isAboutToStart := func(m joiner.Member) bool {
		isOwn := m.ID == self || slices.Equal(m.PeerURLs, sm.Settings.Policy.PeerURLs)
		return sm.Starting && isOwn
	}
	return filter.Drop(members, isAboutToStart), len(members)
}

// ChooseForStart calls Choose for the etcd that is about to start. It then records on the disk which settings from
// before the secret this start still has, and the dropped secrets. These include the former secret if etcd stops
// trusting it with this start. It does not renew the certificates.
func (sm Manager) ChooseForStart(ctx context.Context, o joiner.Observation) {
	certs := sm.Settings.Certs
	if certs == nil {
		return
	}

	choice := sm.Choose(ctx, func() joiner.Observation { return o })
	if choice.WaitReason != "" {
		sm.Reporter.Log.Info(choice.WaitReason)
	}

	if choice.TooEarlyWarning != "" {
		sm.Reporter.Log.Warn(choice.TooEarlyWarning)
	}

	startErr := certs.RecordStart()
	if id, left := certs.RetiredSecret(); left {
		certs.Ignore(secret.Dropped{sm.revocation(id)})
	}

	if err := errors.Join(startErr, certs.RecordDropped()); err != nil {
		sm.Reporter.Log.Warn(err)
	}
}

// MigratesFromHTTP reports whether this host has a secret while its cluster still has members that use http. Those
// members are contacted in the same way as before the secret was introduced.
func MigratesFromHTTP(s settings.Settings, members []joiner.Member) bool {
	plain := func(raw string) bool {
		u, err := url.Parse(raw)
		// Ignore the single member at localhost that a distribution's package starts by default.
		return err == nil && u.Scheme == "http" && !strings.EqualFold(u.Hostname(), "localhost")
	}
	uses := func(m joiner.Member) bool { return slices.ContainsFunc(slices.Concat(m.PeerURLs, m.ClientURLs), plain) }
	anyPlain := slices.ContainsFunc(s.Policy.PeerURLs, plain) || slices.ContainsFunc(members, uses)
	return s.SecretMode == settings.SecretIssues && anyPlain
}
