package host

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/internal/etcd/trustprobe"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/joiner"
)

// ChooseSecret decides with which secret the next renewal signs, and which CAs it drops. It asks the
// members only during a rotation. observe returns what is known of them.
func (h *Host) ChooseSecret(ctx context.Context, observe func() joiner.Observation) rotation.Choice {
	certs := h.Settings.Certs
	if certs == nil {
		return rotation.Choice{}
	}
	certs.Signer, certs.Drop, certs.After = nil, nil, ""
	if state := stateOf(certs); state.Settled() {
		return rotation.Choice{Signs: state.Secrets[0]}
	}
	o := observe()
	members, size := h.whoMustAccept(o)
	status, _ := joiner.StatusOf(h.Settings.Policy, o)
	seen, dropped := h.askSecrets(ctx, status, members, size)
	h.Ignore(dropped)
	state := stateOf(certs)
	state.Alone = size == 0
	if o.Disk.State == joiner.DiskFresh { // its certificate has never served
		state.Signs = ""
	}
	choice := rotation.Choose(state, seen)
	certs.Signer, certs.After = certs.CAs.ByID(choice.Signs), choice.After
	certs.Drop = slices.DeleteFunc(state.Trusts, func(id string) bool { return slices.Contains(choice.Keeps, id) })
	return choice
}

func stateOf(certs *membercerts.Host) rotation.Host {
	return rotation.Host{Secrets: certs.CAs.IDs(), Trusts: certs.Trusted(), Signs: certs.Signs(time.Now()), After: certs.Dir.Former()}
}

// whoMustAccept returns the members of this host's cluster. Its own is among them unless it is about
// to start, and so to read the CA file. size counts it in either case, and is 0 if no list is known.
func (h *Host) whoMustAccept(o joiner.Observation) (members []joiner.Member, size int) {
	s, found := joiner.StatusOf(h.Settings.Policy, o)
	members, self := s.Cluster.Members, s.Self
	ownClusterAnswers := found && s.Quorum && s.Cluster.ID == o.Disk.ClusterID
	if o.Disk.State == joiner.DiskData && !ownClusterAnswers {
		members, self = o.Disk.Members, o.Disk.MemberID
	}
	starts := func(m joiner.Member) bool {
		return h.resumes && (m.ID == self || slices.Equal(m.PeerURLs, h.Settings.Policy.PeerURLs))
	}
	return slices.DeleteFunc(slices.Clone(members), starts), len(members)
}

// signToJoin gives a host without data the certificate that the members accept, before it shows them
// that certificate.
func (h *Host) signToJoin(ctx context.Context, o joiner.Observation) {
	mayJoin := h.resumes && o.Disk.State == joiner.DiskFresh && len(o.Clusters) > 0
	if !mayJoin || h.Settings.Certs == nil || time.Since(h.chosenAt) < knockEvery {
		return
	}
	h.chosenAt = time.Now()
	h.ChooseSecret(ctx, func() joiner.Observation { return o })
	if renewed, err := h.Settings.Certs.Renew(time.Now()); err != nil {
		h.Reporter.Log.Warnf("sign this host's certificates: %v", err)
	} else if len(renewed) > 0 {
		h.knocked = knocks{}
	}
}

// chooseToStart is ChooseSecret for the etcd that starts now.
func (h *Host) chooseToStart(ctx context.Context) {
	if h.Settings.Certs == nil {
		return
	}
	choice := h.ChooseSecret(ctx, func() joiner.Observation { return h.Last })
	if choice.Waits != "" {
		h.Reporter.Log.Info(choice.Waits)
	}
	if choice.Early != "" {
		h.Reporter.Log.Warn(choice.Early)
	}
	if err := errors.Join(h.Settings.Certs.RecordStart(), h.recordDroppedAtStart()); err != nil {
		h.Reporter.Log.Warn(err)
	}
}

// withHTTPS gives https client URLs to the members that advertise http, and already serve the secret
// on the same port. So applications get their certificates before http is closed.
func (h *Host) withHTTPS(s joiner.Status) joiner.Status {
	if !h.leavesHTTP(joiner.Disk{Members: s.Cluster.Members}) {
		return s
	}
	s.Cluster.Members = slices.Clone(s.Cluster.Members)
	for i, seen := range trustprobe.Members(context.Background(), etcdconn.For(s), h.Settings.CAs, s.Cluster.Members) {
		if m := &s.Cluster.Members[i]; seen.PlainClients && len(seen.Accepts) > 0 {
			m.ClientURLs = strings.Split(strings.ReplaceAll(strings.Join(m.ClientURLs, ","), "http://", "https://"), ",")
		}
	}
	return s
}

// leavesHTTP reports whether this host has a secret, and its cluster still has members with http. They
// are asked as they were before the secret.
func (h *Host) leavesHTTP(d joiner.Disk) bool {
	plain := func(raw string) bool {
		u, err := url.Parse(raw)
		return err == nil && u.Scheme == "http" && !strings.EqualFold(u.Hostname(), "localhost") // which a package has started
	}
	uses := func(m joiner.Member) bool { return slices.ContainsFunc(slices.Concat(m.PeerURLs, m.ClientURLs), plain) }
	return h.Settings.Secret && (slices.ContainsFunc(h.Settings.Policy.PeerURLs, plain) || slices.ContainsFunc(d.Members, uses))
}
