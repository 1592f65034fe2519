package config

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// maintainedHosts has the host info of each member on whose host maintain has run.
type maintainedHosts map[joiner.ID]hostinfo.Info

// readMaintainedHosts must be called before the reports are read. maintain publishes its report before its host info, so
// a host in its first run never seems to have host info but no report, which would look like a missing secret.
func readMaintainedHosts(ctx context.Context, store clusterconfstore.Store) maintainedHosts {
	hosts, _ := hostinfo.ReadAll(ctx, store.Etcd) // they only explain a missing report
	return hosts
}

// explain says why a host has no valid report, as the rest of a sentence that begins with the host.
func (hosts maintainedHosts) explain(stored clusterconfstore.Contents, member joiner.ID) string {
	const unreported = "has not reported its settings"
	switch _, hasRun := hosts[member]; {
	case stored.HasPublished(member):
		return "has a report of its settings that cannot be verified with this secret"
	case hasRun:
		return unreported + ", although maintain has run there: check that it has the secret"
	}

	return unreported + ": maintain has not run there yet"
}
