package config

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// releases has the version of elastic-etcd on each host, which may explain why a host has not reported its settings.
// The versions come from the host info, a key in which each host publishes its version and its state.
type releases struct {
	own   string
	hosts map[joiner.ID]hostinfo.Info
}

// readReleases must be called before the reports are read. maintain publishes its report before its host info. With
// this order of the reads, a host in its first run of maintain never seems to have host info but no report, which would
// look like an old release.
func readReleases(ctx context.Context, store clusterconfstore.Store, own string) releases {
	hosts, _ := hostinfo.ReadAll(ctx, store.Etcd) // without them, no host is known to be too old
	return releases{own: own, hosts: hosts}
}

// tooOld returns the versions of the hosts on which maintain of another release has run, and has published no report.
// Versions have no order, because most are the names of commits.
func (r releases) tooOld(stored clusterconfstore.Contents) map[joiner.ID]string {
	versions := map[joiner.ID]string{}
	for member, info := range r.hosts {
		isOtherRelease := info.Version != "" && info.Version != r.own
		if isOtherRelease && !stored.HasPublished(member) {
			versions[member] = info.Version
		}
	}
	return versions
}

// explain says why a host has no valid report, as the rest of a sentence that begins with the host.
func (r releases) explain(stored clusterconfstore.Contents, member joiner.ID) string {
	const unreported = "has not reported its settings"
	version, isTooOld := r.tooOld(stored)[member]
	_, hasRun := r.hosts[member]

	switch {
	case stored.HasPublished(member):
		return "has a report of its settings that cannot be verified with this secret"
	case isTooOld:
		return fmt.Sprintf("%s: its elastic-etcd %q is too old, or has no secret", unreported, version)
	case hasRun:
		return unreported + ", although maintain has run there: check that it has the secret"
	}

	return unreported + ": maintain has not run there yet"
}
