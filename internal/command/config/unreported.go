package config

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// releases has the versions of elastic-etcd by which a missing report of a host's settings is explained.
type releases struct {
	own   string
	hosts map[joiner.ID]hostinfo.Info
}

// readReleases must be called before the reports are read. maintain publishes its report before its host info, so a host
// that is in its first run then never appears to have only the latter.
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
