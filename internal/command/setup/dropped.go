package setup

import (
	"context"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/internal/etcd/trustprobe"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// portsFunc probes the ports of the members, and returns which of the given secrets each member trusts and signs with.
type portsFunc func(context.Context, secret.CAs, []joiner.Member) rotation.Members

func probePorts(ctx context.Context, cas secret.CAs, members []joiner.Member) rotation.Members {
	return trustprobe.Members(ctx, etcdconn.Dialer{}, cas, members)
}

// excludeDropped removes a secret from r.Secret if this host's record says that the cluster has dropped it in a
// rotation.
func (r *run) excludeDropped() error {
	dir := membercerts.Dir(statedir.CertsDir(r.root, r.unit))
	dropped := dir.Dropped()
	if warning := rotation.IgnoredLine("--secret-file", r.Secret, dropped); warning != "" {
		r.warn(warning)
		r.Secret = r.Secret.Except(dropped)
	}
	if slices.ContainsFunc(r.Secret, dropped.Has) {
		return exit.Refused(fmt.Errorf("--secret-file contains only the secret %s, which this host's cluster has dropped: pass the current secret, or omit --secret-file. To use the dropped secret for a new cluster, first remove %s", r.Secret, format.ShellWord(string(dir))))
	}
	return nil
}

// missedRotation reports whether the other members have rotated from this host's secret to the given one. That
// happens, for example, if this machine was reverted to a VM snapshot. With its old secret the host cannot read the
// cluster's record of dropped secrets, so it probes the members' ports instead.
func (r *run) missedRotation(ctx context.Context, d data, installed secret.CAs) bool {
	if r.otherSecret == nil || !d.isMember || d.isUnformed || r.otherSecret.ByID(d.certs.FormerSecretID()) != nil {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(d.disk.Members), func(m joiner.Member) bool { return m.ID == d.disk.MemberID })
	return r.probePorts(ctx, r.otherSecret, others).Replacement(r.otherSecret.IDs(), installed.IDs()) != ""
}

// DroppedSecretWarning returns a warning if the installed secret file contains a secret that the start of etcd found to be
// dropped. Otherwise it returns "".
func DroppedSecretWarning(s settings.Settings) string {
	installed, err := secret.ReadFile(SecretPath)
	if err != nil || s.Certs == nil {
		return ""
	}
	return rotation.IgnoredLine(SecretPath, installed, s.Certs.Dir.Dropped())
}
