package patroni

// A host's etcd is back from a reboot before its PostgreSQL is. If the primary's host went down in between, the replica
// would be promoted without the rows that were committed while it was away. So a host that is allowed to stop records
// its nodes, and a host with another node of the same cluster waits until those are back.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// MaxAwait is how long a node keeps other hosts from rebooting, from the start of its host's etcd.
const MaxAwait = 15 * time.Minute

// AwaitedNode is a node that was running when its host was allowed to stop.
type AwaitedNode struct {
	Dir  string `json:"dir"`
	Name string `json:"name"`
	// Lease belongs to the Patroni process from before the reboot.
	Lease int64 `json:"lease"`
	// Member is the etcd of the node's host, and Started is when its process from before the reboot was started.
	Member  joiner.ID `json:"member"`
	Started time.Time `json:"started"`
}

// Process is the etcd of a member. It is the zero value if the member does not tell when it was started.
type Process struct {
	Started time.Time
	Uptime  time.Duration
}

// Reboots are the facts from which follows whether this host may reboot.
type Reboots struct {
	Self      joiner.ID
	Awaited   []AwaitedNode
	Clusters  []Cluster             // with Lease and IsLocal of their nodes
	Processes map[joiner.ID]Process // has a key for each member
}

// startJitter covers the rounding of a process's start time, which etcd derives from the time of the boot.
const startJitter = 2 * time.Second

// hasRestarted reports whether the etcd of the node's host is known to run in another process than before.
func (r Reboots) hasRestarted(a AwaitedNode) bool {
	now := r.Processes[a.Member].Started
	return !now.IsZero() && now.Sub(a.Started).Abs() > startJitter
}

func (r Reboots) clusterOf(a AwaitedNode) (c Cluster) {
	if i := slices.IndexFunc(r.Clusters, func(c Cluster) bool { return c.Dir == a.Dir }); i >= 0 {
		c = r.Clusters[i]
	}
	return c
}

// isMissing reports whether the node's host is back, but the node is not, and there is still time to wait for it.
func (r Reboots) isMissing(a AwaitedNode) bool {
	uptime := r.Processes[a.Member].Uptime
	if !r.hasRestarted(a) || uptime >= MaxAwait {
		return false
	}

	c := r.clusterOf(a)
	n, isRegistered := c.node(a.Name)
	// A key outlives its process by the TTL, and a reboot can be quicker than that.
	mayBeStale := n.Lease == a.Lease && uptime < c.Timeouts.TTL+startJitter
	return !isRegistered || mayBeStale || !c.getsAllRows(n)
}

// Wait returns nil, or an error that names the node for which this host has to wait.
func (r Reboots) Wait() *exit.Error {
	for _, a := range r.Awaited {
		c := r.clusterOf(a)
		isOtherLocalNode := func(n Node) bool { return n.IsLocal && n.Name != a.Name }
		if a.Member == r.Self || !slices.ContainsFunc(c.Nodes, isOtherLocalNode) || !r.isMissing(a) {
			continue
		}

		left := (MaxAwait - r.Processes[a.Member].Uptime).Truncate(time.Minute) + time.Minute
		return exit.NotNow(fmt.Errorf("the Patroni node %q of %s does not replicate yet after the reboot of its host, "+
			"so a reboot of this host could lose committed rows: it waits for up to %s",
			a.Name, format.Printable(a.Dir), format.Count(int(left.Minutes()), "more minute", "more minutes"))).
			WithHint(advice.Of("to see the state of that node, run: %s", commandLines(patronictl("list", []Cluster{c}))))
	}
	return nil
}

// Next returns the record for the time after this host's stop. During a shutdown, a node may have stopped already.
func (r Reboots) Next(isShutdown bool) []AwaitedNode {
	next := filter.Keep(r.Awaited, func(a AwaitedNode) bool {
		_, isMember := r.Processes[a.Member]
		return isMember && (!r.hasRestarted(a) || r.isMissing(a))
	})

	for _, c := range r.Clusters {
		for _, n := range c.Nodes {
			if n.IsLocal && (isShutdown || n.State == running) {
				next = slices.DeleteFunc(next, func(a AwaitedNode) bool { return a.Dir == c.Dir && a.Name == n.Name })
				next = append(next, AwaitedNode{c.Dir, n.Name, n.Lease, r.Self, r.Processes[r.Self].Started})
			}
		}
	}
	return next
}

// PrimaryWarnings names each primary on this host.
func (r Reboots) PrimaryWarnings() (warnings []advice.Warning) {
	for _, c := range r.Clusters {
		if primary, _ := c.node(c.Leader); !primary.IsLocal {
			continue
		}

		w := advice.Warning{Text: fmt.Sprintf("this host runs the primary of %s, which takes no writes during a reboot", format.Printable(c.Dir))}
		if len(c.Nodes) > 1 {
			w.Text = fmt.Sprintf("this host runs the primary of %s, so a reboot makes Patroni fail over", format.Printable(c.Dir))
			w.Hint = advice.Of("to move the primary before that, run: %s", commandLines(patronictl("switchover", []Cluster{c})))
		}
		warnings = append(warnings, w)
	}
	return warnings
}

// The values of Node.State and Node.Replication that matter here.
const (
	running   = "running"
	streaming = "streaming"
)

// reportsReplication is the first release of Patroni that publishes the state of a replica's connection.
var reportsReplication = Fix{{3, 0, 4}}

// getsAllRows reports whether the node leads, or is connected to the primary. A primary that shuts down sends the rest
// of its WAL to each replica that is connected, however far that lags.
func (c Cluster) getsAllRows(n Node) bool {
	leader, hasLeader := c.node(c.Leader)
	_, showsOnlyPosition := reportsReplication.For(n.Version)
	switch {
	case n.State != running || !hasLeader:
		return false
	case n.Name == c.Leader:
		return true
	case showsOnlyPosition: // a former primary that cannot follow may be ahead, on its own timeline
		return n.Timeline == leader.Timeline && n.Position >= leader.Position
	}
	return n.Replication == streaming
}

func (c Cluster) node(name string) (n Node, found bool) {
	i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.Name == name })
	if i < 0 {
		return n, false
	}
	return c.Nodes[i], true
}

// ReadAwaited reads the clusters of these nodes. Unlike Read, it needs no search.
func ReadAwaited(ctx context.Context, store Store, etcd joiner.ID, awaited []AwaitedNode) (clusters []Cluster, err error) {
	for _, a := range awaited[:min(len(awaited), maxClusters)] {
		if slices.ContainsFunc(clusters, func(c Cluster) bool { return c.Dir == a.Dir }) {
			continue
		}

		c, _, err := readCluster(ctx, store, etcd, a.Dir)
		if err != nil {
			return nil, err
		}
		c.Scope, c.Group = scopeOf(a.Dir, nil)
		clusters = append(clusters, c)
	}
	return clusters, nil
}

// Key returns the name of the key that the node keeps up to date.
func (c Cluster) Key(n Node) string { return c.Dir + "/members/" + n.Name }
