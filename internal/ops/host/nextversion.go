package host

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// nextVersion caches what a new host in a group has found out about joining with the next minor version of etcd.
//
// A group is upgraded by replacing its hosts with ones that have that version. A new host joins with it only if the
// members have published that their data is ready for it, no old Patroni would break, and that etcd can start here.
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
func (sc *Scanner) addUpgradeFacts(ctx context.Context, o *joiner.Observation) {
	if !sc.settings.Policy.Group || o.Disk.State != joiner.DiskFresh {
		return
	}

	for i := range o.Clusters {
		c := &o.Clusters[i]
		sc.nextVersion.isInstalled = o.EtcdVersion == c.Version.Next() || sc.host.etcd.Offers(ctx, c.Version.Next())
		if !sc.nextVersion.isInstalled {
			continue
		}
		if c.MayHaveV2() && !o.LeavesV2(*c) { // otherwise addStartFacts has already fetched it
			c.V2 = sc.api.Probes.V2Data(ctx, c.ID)
		}
		if err := addReadiness(ctx, sc.host.Store(c.ID), sc.settings.SigningKeys(), c); err != nil {
			c.UpgradeObstacle = "this host cannot read whether the members are ready: " + err.Error()
			continue
		}
		c.UpgradeObstacle = sc.nextVersion.findPatroniObstacle(ctx, sc.host.Patroni(), *c)
	}
}

func addReadiness(ctx context.Context, store etcdapi.Store, keys signed.Keys, c *joiner.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	stored, err := store.List(ctx, rollout.ReadinessPrefix)
	values := map[string][]byte{}
	for _, key := range stored {
		values[key.Name] = key.Value
	}
	c.Members = slices.Clone(c.Members)
	for i, m := range c.Members {
		c.Members[i].Readiness = rollout.VerifyStatement(keys, c.ID, m, values[rollout.ReadinessKey(m.ID)], time.Now()).Readiness
	}
	return err
}

// findPatroniObstacle returns a message if the cluster is used by a Patroni that would make the upgrade command refuse.
// Otherwise it returns "".
func (n *nextVersion) findPatroniObstacle(ctx context.Context, checker patroni.Checker, c joiner.Cluster) string {
	if time.Since(n.patroniAt) < patroniSearchInterval {
		return n.patroniObstacle
	}

	v, err := checker.CheckAll(ctx, c, c.Version.Next())
	if err != nil {
		return err.Error()
	}

	n.patroniObstacle = ""
	n.patroniAt = time.Now()
	if v.Refusal(nil) != nil {
		n.patroniObstacle = fmt.Sprintf("%s uses it, and could lose its primary or fail to start, so upgrade Patroni first", patroni.Old)
	}

	return n.patroniObstacle
}

// amend adds what this run has learned about the next minor version on this host.
func (n *nextVersion) amend(v joiner.Versions) joiner.Versions {
	if v.JoinsGroup && n.fault != "" {
		v.NoUpgrade = n.fault
	}
	return v
}

// recordFault records that the selected package of the next minor version cannot start, and reports whether this
// observation is the first to show it. The host then falls back to the package of the cluster's version, if that is
// installed.
func (n *nextVersion) recordFault(chosen etcdbin.Package, o joiner.Observation, v joiner.Versions) bool {
	next := v.Cluster.Next()
	selectedNext := chosen.Minor == next || o.EtcdVersion == next
	triesNext := v.JoinsGroup && selectedNext
	i := slices.IndexFunc(o.Preflight.Unstartable, func(f joiner.Fault) bool { return !f.Passing })
	switch {
	case !triesNext || n.fault != "":
		return false
	case i >= 0:
		n.fault = o.Preflight.Unstartable[i].What + ": " + o.Preflight.Unstartable[i].Wrong
	case o.EtcdVersion != next && o.EtcdLate == "":
		n.fault = chosen.Etcd + " does not report that version"
	}

	return n.fault != ""
}
