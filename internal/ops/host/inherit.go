package host

import (
	"context"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// PlanInheritance returns what this host would inherit from the other members of a running cluster, and the ways in which
// it would still differ from them.
func (h *Host) PlanInheritance(ctx context.Context, s joiner.Status, stored clusterconfstore.Contents) (clusterconf.Inheritance, []advice.Warning) {
	heir := h.Settings.Heir(stored.Newest.Values)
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
		warnings = append(warnings, o.Warning(confwrite.Path, h.Settings.EtcdConf.File, "elastic-etcd restart"))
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

// inheritIfDue makes up for a setup that could not reach the cluster.
func (h *Host) inheritIfDue(ctx context.Context, s joiner.Status, stored clusterconfstore.Contents) (hasChanged bool, err error) {
	file := h.Settings.Cluster.File
	if before, _ := file.Inherited(); !before.Due {
		return false, nil
	}

	inherited, warnings := h.PlanInheritance(ctx, s, stored)
	if err := file.SaveInherited(inherited); err != nil {
		return false, exit.WriteFailed(err)
	}

	for _, w := range warnings {
		logrole.Warn(h.Reporter.Log, w)
	}

	if !inherited.IsEmpty() {
		h.Reporter.Log.Info("this host inherits from the members: " + strings.Join(inherited.Describe(), ", "))
	}

	return !inherited.IsEmpty(), nil
}
