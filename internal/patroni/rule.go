package patroni

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// A member of etcd forgets all logins when it restarts. Newer releases of etcd want a login to renew a
// lease, and an older Patroni does not log in again for that. It then takes its leader key for lost, and
// restarts PostgreSQL as a replica, also in failsafe mode. Only a pause keeps it from that.

// LogsInAgain is the first Patroni that logs in again to renew its lease.
var LogsInAgain = Version{4, 1, 1}

// Restart has the facts about a restart of members.
type Restart struct {
	Auth bool
	// Etcds are the releases that the members run, and those that they will run.
	Etcds []joiner.Release
	// Upgrade stands for a current release whose number is not known here.
	Upgrade bool
}

// Verdict lists the clusters that cannot live with a restart by themselves.
type Verdict struct {
	Exposed []Cluster // a restart may demote the primary
	Paused  []Cluster // safe, but only until they are resumed
}

// Judge decides what a restart of members does to the clusters. An old replica counts too, because it may
// be the primary by the time of the restart.
func Judge(clusters []Cluster, r Restart) (v Verdict) {
	for _, c := range clusters {
		switch {
		case !r.needsLogin() || !c.Oldest().Before(LogsInAgain):
		case c.isPaused():
			v.Paused = append(v.Paused, c)
		default:
			v.Exposed = append(v.Exposed, c)
		}
	}
	return v
}

func (r Restart) needsLogin() bool {
	return r.Auth && (r.Upgrade || slices.ContainsFunc(r.Etcds, renewalNeedsLogin))
}

// renewalNeedsLogin is false for an unknown release.
func renewalNeedsLogin(r joiner.Release) bool {
	since, isPatched := map[int64]int64{4: 42, 5: 28, 6: 9}[r.Minor]
	if r.Major == 3 && isPatched {
		return r.Patch >= since
	}
	return r.Major > 3 || (r.Major == 3 && r.Minor > 6)
}

// Oldest returns the lowest version of the nodes.
func (c Cluster) Oldest() (oldest Version) {
	for i, n := range c.Nodes {
		if i == 0 || n.Version.Before(oldest) {
			oldest = n.Version
		}
	}
	return oldest
}

func (c Cluster) isPaused() bool { return c.Paused && len(c.unpaused()) == 0 }

// unpaused returns the names of the nodes that have not noticed a pause.
func (c Cluster) unpaused() (names []string) {
	for _, n := range c.Nodes {
		if !n.Paused {
			names = append(names, n.Name)
		}
	}
	return names
}
