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

// portsFunc returns what the ports of members show to a host with these secrets.
type portsFunc func(context.Context, secret.CAs, []joiner.Member) rotation.Members

func askPorts(ctx context.Context, cas secret.CAs, members []joiner.Member) rotation.Members {
	return trustprobe.Members(ctx, etcdconn.Dialer{}, cas, members)
}

// leaveOutDropped takes the secrets that this host knows to be dropped out of the given ones.
func (r *run) leaveOutDropped() error {
	dir := membercerts.Dir(statedir.CertsDir(r.root, r.unit))
	dropped := dir.Dropped()
	if warning := rotation.IgnoredLine("--secret-file", r.Secret, dropped); warning != "" {
		r.warn(warning)
		r.Secret = r.Secret.Except(dropped)
	}
	if slices.ContainsFunc(r.Secret, dropped.Has) {
		return exit.Refused(fmt.Errorf("--secret-file has only the secret %s, which this host's cluster has dropped: give the present secret, or leave out --secret-file; for a new cluster with that secret, remove %s", r.Secret, format.ShellWord(string(dir))))
	}
	return nil
}

// missedRotation reports whether the other members have replaced this host's secret by the given one, as
// when this machine was reverted to a snapshot. It cannot read their record, so it asks their ports.
func (r *run) missedRotation(ctx context.Context, d data, installed secret.CAs) bool {
	if r.otherSecret == nil || !d.member || d.unformed || r.otherSecret.ByID(d.certs.Former()) != nil {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(d.disk.Members), func(m joiner.Member) bool { return m.ID == d.disk.MemberID })
	return r.ports(ctx, r.otherSecret, others).Replacement(r.otherSecret.IDs(), installed.IDs()) != ""
}

// IgnoredSecret returns a warning if etcd's start has found a dropped secret in the installed file.
func IgnoredSecret(s settings.Settings) string {
	installed, err := secret.ReadFile(SecretPath)
	if err != nil || s.Certs == nil {
		return ""
	}
	return rotation.IgnoredLine(SecretPath, installed, s.Certs.Dir.Dropped())
}
