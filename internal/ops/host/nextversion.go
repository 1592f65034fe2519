package host

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/joiner"
)

// nextVersion caches what a new host in a group has found out about joining with the next minor version of etcd.
type nextVersion struct {
	isInstalled     bool
	fault           string // why that etcd cannot start on this host
	patroniObstacle string // the obstacle that the last search for an old Patroni found, if any
	patroniAt       time.Time
}

// patroniSearchInterval is the minimum time between searches for an old Patroni, because a search reads many keys.
const patroniSearchInterval = 30 * time.Second

// addUpgradeFacts finds out whether an upgrade is safe, for each cluster that this host could join with an etcd that is
// one minor version ahead of the cluster. It adds the result to the observation.
func (h *Host) addUpgradeFacts(ctx context.Context, o *joiner.Observation) {
	if !h.Settings.Policy.Group || o.Disk.State != joiner.DiskFresh {
		return
	}
	for i := range o.Clusters {
		c := &o.Clusters[i]
		h.nextVersion.isInstalled = o.EtcdVersion == c.Version.Next() || h.Etcd.Offers(ctx, c.Version.Next())
		if !h.nextVersion.isInstalled {
			continue
		}
		if c.MayHaveV2() && !o.LeavesV2(*c) { // otherwise addV2Data has already fetched it
			c.V2 = h.API.V2Data(ctx, c.ID)
		}
		if err := h.addReadiness(ctx, c); err != nil {
			c.UpgradeObstacle = "this host cannot read whether the members are ready: " + err.Error()
			continue
		}
		c.UpgradeObstacle = h.patroniObstacle(ctx, *c)
	}
}

func (h *Host) addReadiness(ctx context.Context, c *joiner.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	stored, err := h.API.Store(c.ID).List(ctx, rollout.ReadinessPrefix)
	values := map[string][]byte{}
	for _, key := range stored {
		values[key.Name] = key.Value
	}
	keys := h.Settings.CAs.RolloutKeys()
	c.Members = slices.Clone(c.Members)
	for i, m := range c.Members {
		c.Members[i].Readiness = rollout.VerifyStatement(keys, c.ID, m, values[rollout.ReadinessKey(m.ID)], time.Now()).Readiness
	}
	return err
}

// patroniObstacle returns a message if the cluster is used by a Patroni that would make the upgrade command refuse.
// Otherwise it returns "".
func (h *Host) patroniObstacle(ctx context.Context, c joiner.Cluster) string {
	if time.Since(h.nextVersion.patroniAt) < patroniSearchInterval {
		return h.nextVersion.patroniObstacle
	}
	v, err := h.CheckPatroni(ctx, c, c.Version.Next())
	if err != nil {
		return err.Error()
	}
	h.nextVersion.patroniObstacle, h.nextVersion.patroniAt = "", time.Now()
	if v.Refusal(nil) != "" {
		h.nextVersion.patroniObstacle = fmt.Sprintf("%s uses it, and could lose its primary or fail to start, so upgrade Patroni first", patroni.Old)
	}
	return h.nextVersion.patroniObstacle
}

// versions returns o.Versions, amended by what this run has learned about the next minor version on this host.
func (h *Host) versions(o joiner.Observation) joiner.Versions {
	v := o.Versions(h.Settings.Policy)
	if v.JoinsGroup && h.nextVersion.fault != "" {
		v.NoUpgrade = h.nextVersion.fault
	}
	return v
}

// recordFaultOfNext records that the selected package of the next minor version cannot start, and reports whether this
// observation is the first to show it. The host then falls back to the package of the cluster's version, if that is
// installed.
func (h *Host) recordFaultOfNext(o joiner.Observation, v joiner.Versions) bool {
	next := v.Cluster.Next()
	selectedNext := h.Etcd.Chosen.Minor == next || o.EtcdVersion == next
	triesNext := v.JoinsGroup && selectedNext
	i := slices.IndexFunc(o.Preflight.Unstartable, func(f joiner.Fault) bool { return !f.Passing })
	switch {
	case !triesNext || h.nextVersion.fault != "":
		return false
	case i >= 0:
		h.nextVersion.fault = o.Preflight.Unstartable[i].What + ": " + o.Preflight.Unstartable[i].Wrong
	case o.EtcdVersion != next && o.EtcdLate == "":
		h.nextVersion.fault = h.Etcd.Chosen.Etcd + " does not report that version"
	}
	return h.nextVersion.fault != ""
}

// warnOfOldVersion logs why a host that has both minor versions joins with the older one.
func (h *Host) warnOfOldVersion() {
	v := h.versions(h.Last)
	if v.NoUpgrade != "" && h.Last.EtcdVersion == v.Cluster && h.nextVersion.isInstalled {
		h.Reporter.Log.Warnf("this host joins with etcd %s, although it has %s: %s", v.Cluster, v.Cluster.Next(), v.NoUpgrade)
	}
}
