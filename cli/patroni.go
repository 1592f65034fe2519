package cli

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/host"
)

// ignorePatroniFlag returns --ignore-patroni, a flag of every command that restarts members or enables
// authentication.
func ignorePatroniFlag(to *bool) cli.Flag {
	return &cli.BoolFlag{Name: "ignore-patroni", Destination: to, Usage: "continue even if an old version of Patroni might demote its primary, or fail at its next start"}
}

// warnOfPatronisPrefix warns if a client for Patroni has no access to the keys of this host's Patroni.
// That is a common mistake on Debian, whose configurations do not use Patroni's default namespace.
func warnOfPatronisPrefix(h *host.Host, client etcdauth.Client) {
	if !strings.Contains(client.Name, "patroni") || client.MetricsOnly {
		return
	}
	dirs := patroni.LocalDirs(h.Root)
	isCovered := func(dir string) bool {
		return slices.ContainsFunc(client.Rights, func(r etcdauth.Right) bool { return r.Prefix && strings.HasPrefix(dir, r.Key) })
	}
	if len(dirs) > 0 && !slices.ContainsFunc(dirs, isCovered) {
		h.Reporter.Log.Warnf("Patroni on this host stores its keys under %q, which %s cannot access; what to do: if the client is meant for this Patroni, run client add again with that --prefix and with --replace", dirs[0], client.Name)
	}
}
