package restart

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/secrets"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/joiner"
)

// Change is one difference between the running etcd and the etcd that the next start would run.
type Change struct {
	Kind Kind   `json:"kind"`
	Text string `json:"text"`
}

// Kind is what has changed.
type Kind string

// The kinds.
const (
	Binary     Kind = "binary"
	Settings   Kind = "settings"
	TrustedCAs Kind = "trusted-cas"
	Unknown    Kind = "unknown" // anything may have changed
)

var unknownChange = Change{Unknown, "it is not known which binary and settings etcd is running with, because it was started by an older elastic-etcd or without elastic-etcd"}

// PendingChanges returns what a restart of the unit would change, compared with the etcd that is running.
func PendingChanges(ctx context.Context, h *host.Host, t *etcdunit.Target) ([]Change, error) {
	running, known := runningInputs(t)
	if !known {
		return []Change{unknownChange}, nil
	}
	s, err := h.NextStart(ctx, t)
	if err != nil {
		return nil, err
	}
	return differences(running, nextInputs(ctx, h, s)), nil
}

// Reasons returns why this host's etcd needs a restart, as the strings that this host publishes in its key in etcd (see
// package hostinfo). It returns nil if the reasons are unknown. They are always unknown on a host without a
// configuration file, because its next start could have any flags.
func Reasons(ctx context.Context, h *host.Host, t *etcdunit.Target) []string {
	if t.Manager == nil || !t.Unit.Up || !h.Reporter.Configured {
		return nil
	}
	changes, err := PendingChanges(ctx, h, t)
	if err != nil || slices.Contains(changes, unknownChange) {
		return nil
	}
	reasons := []string{}
	for _, c := range changes {
		reasons = append(reasons, c.Text)
	}
	return reasons
}

// nextInputs is like inputsOf, but also predicts which package of etcd the start would choose, and which CAs it would
// write from the secret.
func nextInputs(ctx context.Context, h *host.Host, s settings.Settings) inputs {
	if h.Last.Disk.State != "" { // a downgrade can be detected only from the cluster
		s.Etcd.Choose(ctx, h.Last.Versions(s.Policy), joiner.Version{})
	}
	in := inputsOf(s)
	if s.Certs == nil {
		return in
	}
	next := s // Choose may remove secrets from it
	secrets.Manager{Settings: &next}.Choose(ctx, func() joiner.Observation {
		if h.Last.Disk.State == "" {
			_, _ = h.Observe(ctx) // if this fails, no members are known, and no CA is dropped
		}
		return h.Last
	})
	for _, flag := range caFlags {
		if s.EtcdConf.Path(flag) == s.Certs.Dir.Path(membercerts.CAFile) {
			in.CAs[flag] = s.Certs.Trusted()
		}
	}
	return in
}

// differences compares two starts. It names the settings that differ, but never shows their values.
func differences(running, next inputs) (all []Change) {
	if running.Binary != next.Binary {
		all = append(all, Change{Binary, "the binary has changed"})
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(running.Settings)), maps.Keys(next.Settings))
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return running.Settings[name] == next.Settings[name] })
	if len(names) > 0 {
		all = append(all, Change{Settings, "settings have changed: " + strings.Join(names, ", ")})
	}
	if slices.ContainsFunc(caFlags, func(flag string) bool { return !slices.Equal(running.CAs[flag], next.CAs[flag]) }) {
		all = append(all, Change{TrustedCAs, "the trusted CAs have changed"})
	}
	return all
}
