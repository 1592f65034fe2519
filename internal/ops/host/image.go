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

// image is what the new host of a group remembers about joining with the next minor version of etcd.
type image struct {
	hasNext   bool
	fault     string // why that etcd cannot start on this host
	patroni   string // the result of the last search for an old Patroni
	patroniAt time.Time
}

// patroniEvery is how long that search is not repeated, because it reads many keys.
const patroniEvery = 30 * time.Second

// addUpgradeFacts adds the conditions of an upgrade to each cluster that this host could join with the
// next minor version.
func (h *Host) addUpgradeFacts(ctx context.Context, o *joiner.Observation) {
	if !h.Settings.Policy.Group || o.Disk.State != joiner.DiskFresh {
		return
	}
	for i := range o.Clusters {
		c := &o.Clusters[i]
		h.image.hasNext = o.EtcdVersion == c.Version.Next() || h.Etcd.Offers(ctx, c.Version.Next())
		if !h.image.hasNext {
			continue
		}
		if c.MayHaveV2() && !o.LeavesV2(*c) { // otherwise addV2Data has asked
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
	keys := h.Settings.CAs.OrderKeys()
	c.Members = slices.Clone(c.Members)
	for i, m := range c.Members {
		c.Members[i].Readiness = rollout.OpenStatement(keys, c.ID, m, values[rollout.ReadinessKey(m.ID)], time.Now()).Readiness
	}
	return err
}

// patroniObstacle names a Patroni for which upgrade would refuse, or returns "".
func (h *Host) patroniObstacle(ctx context.Context, c joiner.Cluster) string {
	if time.Since(h.image.patroniAt) < patroniEvery {
		return h.image.patroni
	}
	v, err := h.CheckPatroni(ctx, c, c.Version.Next())
	if err != nil {
		return err.Error()
	}
	h.image.patroni, h.image.patroniAt = "", time.Now()
	if v.Refusal(nil) != "" {
		h.image.patroni = fmt.Sprintf("%s uses it, and could lose its primary or fail to start, so upgrade Patroni first", patroni.Old)
	}
	return h.image.patroni
}

// versions is o.Versions, with what this run has learned about the next minor version on this host.
func (h *Host) versions(o joiner.Observation) joiner.Versions {
	v := o.Versions(h.Settings.Policy)
	if v.JoinsGroup && h.image.fault != "" {
		v.NoUpgrade = h.image.fault
	}
	return v
}

// recordFaultOfNext reports whether the observation is the first to show that the chosen package of the
// next minor version cannot start. The host then takes that of the cluster's version, if it has it.
func (h *Host) recordFaultOfNext(o joiner.Observation, v joiner.Versions) bool {
	next := v.Cluster.Next()
	triesNext := v.JoinsGroup && (h.Etcd.Chosen.Minor == next || o.EtcdVersion == next)
	i := slices.IndexFunc(o.Preflight.Unstartable, func(f joiner.Fault) bool { return !f.Passing })
	switch {
	case !triesNext || h.image.fault != "":
		return false
	case i >= 0:
		h.image.fault = o.Preflight.Unstartable[i].What + ": " + o.Preflight.Unstartable[i].Wrong
	case o.EtcdVersion != next && o.EtcdLate == "":
		h.image.fault = h.Etcd.Chosen.Etcd + " does not report that version"
	}
	return h.image.fault != ""
}

// warnOfOldVersion says why a host with both versions does not upgrade its cluster.
func (h *Host) warnOfOldVersion() {
	v := h.versions(h.Last)
	if v.NoUpgrade != "" && h.Last.EtcdVersion == v.Cluster && h.image.hasNext {
		h.Reporter.Log.Warnf("this host joins with etcd %s, although it has %s: %s", v.Cluster, v.Cluster.Next(), v.NoUpgrade)
	}
}
