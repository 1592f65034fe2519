package joiner

import "slices"

// memory is what a run knows from its earlier observations and steps.
type memory struct {
	confirmed Duration // see Observation.Confirmed
	clusters  map[ID]*learned
	last      *learned         // of the cluster of the last observation
	heard     bool             // see Observation.Heard
	hung      []Failure        // the ports that kept this host from founding in the last observation
	pending   pendingCondition // of the last observation
	first     probeTimes       // the first probe in a row that showed this condition
}

// learned is what a run knows of one cluster. It must not affect decisions about another cluster,
// because a stranger may have forged either of them.
type learned struct {
	size           int  // the number of its members when it was first seen, if no size is configured
	added          bool // this run has asked it to add this host, even if the answer was lost
	progressSeen   bool // a leader has reported replication progress
	progressMisses int  // probes in a row in which the leader answered without it, see Observation.Untold
}

func (m *memory) of(cluster ID) *learned {
	if m.clusters == nil {
		m.clusters = map[ID]*learned{}
	}
	if m.clusters[cluster] == nil {
		m.clusters[cluster] = new(learned)
	}
	return m.clusters[cluster]
}

// settle is Rules.settle, but with the size that the cluster which answers now had when it was first seen.
func (m *memory) settle(r Rules, p Policy, o Observation) Policy {
	c, several := o.ours()
	if c == nil || several {
		return r.settle(p, o)
	}
	known := m.of(c.ID)
	if p = r.settle(known.sized(p), o); p.Settled {
		known.size = p.Size
	}
	return p
}

// sized returns a policy with the size first seen of this cluster, and without that of any other.
func (l *learned) sized(p Policy) Policy {
	switch {
	case l.size > 0:
		p.Size, p.Settled = l.size, true
	case p.Settled:
		p.Size, p.Settled = SizeOfDiscovery, false
	}
	return p
}

// probeTimes is when a probe began and ended, since the start of the run.
type probeTimes struct{ began, ended Duration }

// note remembers what an observation shows, and fills in its fields that depend on earlier ones.
// began is when its probe began, since the start of the run.
func (m *memory) note(p Policy, o *Observation, began Duration) {
	if c, found := o.cluster(o.Disk.ClusterID); found && o.Disk.mayMove(c) {
		m.confirmed = o.Elapsed
	}
	m.noteCluster(*o)
	m.heard = m.heard || o.Discovery.Listed() && o.hearsCluster()
	o.Confirmed, o.Added, o.Untold, o.Heard = m.confirmed, m.last.added, m.last.progressMisses, m.heard
	m.noteHung(p, *o)
	o.Unwatched = m.unwatched(o.pendingCondition(), probeTimes{began, o.Elapsed})
}

// noteHung starts the watch of a founder anew when a server that hung is gone. It may come back as a
// member, so the time before was no silence.
func (m *memory) noteHung(p Policy, o Observation) {
	if m.pending.founders != 0 && slices.ContainsFunc(m.hung, o.fellSilent) {
		m.pending = pendingCondition{}
	}
	m.hung = o.hungPorts(p)
}

// hearsCluster reports whether a member that has run answers, or a server that may be one. Its
// cluster may have another ID than the list, as after a restore.
func (o Observation) hearsCluster() bool {
	_, denied := o.denied()
	return len(o.Clusters)+len(o.Disputes) > 0 || o.hasStarted() || denied
}

// noteCluster records which cluster an observation shows, and whether its leader reports progress.
func (m *memory) noteCluster(o Observation) {
	c, _ := o.ours()
	if c == nil {
		m.last = new(learned)
		return
	}
	known := m.of(c.ID)
	if known != m.last {
		m.last, known.progressMisses = known, 0
	}
	if !known.progressSeen {
		known.noteLeader(*c)
	}
}

func (l *learned) noteLeader(c Cluster) {
	before := l.progressMisses
	l.progressSeen, l.progressMisses = c.ProgressUnknown == "", 0
	if leader, _ := c.member(c.Leader); !l.progressSeen && leader.Health.Reached != "" {
		l.progressMisses = before + 1
	}
}

// pendingCondition is a state that must persist before a rule acts on it. The zero value is none.
type pendingCondition struct {
	election bool   // no quorum answers for the data of this host
	founders ID     // no member answers this host, which has no data and the list of this cluster
	leader   teller // the members name this leader, which shows no other sign of life
}

func (o Observation) pendingCondition() pendingCondition {
	if c, found := o.leaving(); found {
		if leader, listed := c.member(c.Leader); listed && c.onlyNamed(leader) {
			return pendingCondition{leader: teller{c.ID, c.Leader, c.Term}}
		}
		return pendingCondition{}
	}
	if o.Disk.State == DiskData {
		return pendingCondition{election: true}
	}
	if !o.Discovery.Listed() || o.Discovery.Error != "" { // the list may change while DNS fails
		return pendingCondition{}
	}
	id, _ := o.Discovery.founded()
	return pendingCondition{founders: id}
}

// unwatched returns Observation.Unwatched. A probe can be slow, and its answers may date from any
// moment of it. So a condition is only known to have lasted from the end of the first probe that
// showed it to the start of this one. The wait for an election does include both probes, because it
// delays every start of a whole cluster.
func (m *memory) unwatched(d pendingCondition, now probeTimes) Duration {
	if d != m.pending {
		m.pending, m.first = d, now
	}
	switch {
	case d == pendingCondition{}:
		return 0
	case d.election:
		return m.first.began
	}
	return now.ended - max(now.began-m.first.ended, 0)
}

// watched returns for how long this run has seen the pending condition of this observation.
func (o Observation) watched() Duration { return o.Elapsed - o.Unwatched }
