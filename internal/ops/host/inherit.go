package host

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// PlanInheritance returns the settings that a new host would copy from the other members of a running cluster, and
// warnings about the ways in which it would still differ from them. It writes nothing.
func (h *Host) PlanInheritance(ctx context.Context, s joiner.Status, stored clusterconfstore.Contents) (clusterconf.Inheritance, []advice.Warning) {
	heir := h.settings.Heir(stored.Newest.Values)
	heir.Reports = stored.Reports
	for _, m := range s.Cluster.Members {
		heir.DBSize = max(heir.DBSize, m.Details.DBSize)
		if isOwn := s.Data == joiner.OwnMember && m.ID == s.Self; !isOwn {
			heir.Members = append(heir.Members, m)
		}
	}

	heir.Live = serving.ProbeLive(ctx, h.Prober(), heir.Members, heir.Metrics())

	inherited, omitted := heir.Inherit()
	var warnings []advice.Warning
	for _, o := range omitted {
		warnings = append(warnings, o.Warning(confwrite.Path, h.settings.EtcdConf.File, "elastic-etcd restart"))
	}

	if former, isLockedOut := heir.LockedOut(); isLockedOut && former.HTTP {
		warnings = append(warnings, advice.Warning{
			Text: "the members still serve http, and this host serves only https",
			Hint: advice.Of("switch the applications to https, or list both URLs in %s",
				string(clusterconf.ClientURLs)),
		})
	}

	return inherited, warnings
}

// SettingsStore returns the settings of a cluster, for a host that accepts a signature with any of its secrets.
func (h *Host) SettingsStore(c joiner.Cluster) clusterconfstore.Store {
	return clusterconfstore.Store{Etcd: h.Store(c.ID), Cluster: c, Keys: h.settings.SigningKeys()}
}
