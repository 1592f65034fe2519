package joiner

// memory is what a run knows from its earlier looks and steps.
type memory struct {
	confirmed Duration
	clusters  map[ID]*learned
	last      *learned // of the cluster of the last look
	heard     bool
	doubt     doubt // of the last look
	first     look  // the first one in a row with this doubt
}

// learned is what a run knows of one cluster. It says nothing about another: a stranger may have made
// either up.
type learned struct {
	size   int  // its members at the first look, if no size is configured
	added  bool // also if the answer was lost
	told   bool // the progress, by a leader
	untold int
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

// settle is Rules.settle, with the first count of the cluster that answers now.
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

// sized returns a policy with the count of this cluster, or with none.
func (l *learned) sized(p Policy) Policy {
	switch {
	case l.size > 0:
		p.Size, p.Settled = l.size, true
	case p.Settled:
		p.Size, p.Settled = SizeOfDiscovery, false
	}
	return p
}

// look has the times of an observation, since the start of the run.
type look struct{ began, ended Duration }

// note learns from an observation whose look began at a time of the run, and completes it.
func (m *memory) note(o *Observation, began Duration) {
	if c, found := o.cluster(o.Disk.ClusterID); found && o.Disk.mayMove(c) {
		m.confirmed = o.Elapsed
	}
	m.noteCluster(*o)
	m.heard = m.heard || o.Discovery.Listed() && o.hearsCluster()
	o.Confirmed, o.Added, o.Untold, o.Heard = m.confirmed, m.last.added, m.last.untold, m.heard
	o.Unwatched = m.unwatched(o.doubt(), look{began, o.Elapsed})
}

// hearsCluster reports whether a member that has run answers, or a server that may be one. Its
// cluster may have another ID than the list, as after a restore.
func (o Observation) hearsCluster() bool {
	_, denied := o.denied()
	return len(o.Clusters)+len(o.Disputes) > 0 || o.hasStarted() || denied
}

// noteCluster makes the cluster of an observation that of the last look.
func (m *memory) noteCluster(o Observation) {
	c, _ := o.ours()
	if c == nil {
		m.last = new(learned)
		return
	}
	known := m.of(c.ID)
	if known != m.last {
		m.last, known.untold = known, 0
	}
	if !known.told {
		known.noteLeader(*c)
	}
}

func (l *learned) noteLeader(c Cluster) {
	before := l.untold
	l.told, l.untold = c.ProgressUnknown == "", 0
	if leader, _ := c.member(c.Leader); !l.told && leader.Health.Reached != "" {
		l.untold = before + 1
	}
}

// doubt is what a look shows that counts only once it has lasted for a while. The zero value is none.
type doubt struct {
	election bool   // no quorum answers for the data of this host
	founders ID     // no member answers this host, which has no data and the list of this cluster
	leader   teller // the members name this leader, which shows no other sign of life
}

func (o Observation) doubt() doubt {
	if c, found := o.leaving(); found {
		if leader, listed := c.member(c.Leader); listed && c.onlyNamed(leader) {
			return doubt{leader: teller{c.ID, c.Leader, c.Term}}
		}
		return doubt{}
	}
	if o.Disk.State == DiskData {
		return doubt{election: true}
	}
	if !o.Discovery.Listed() {
		return doubt{}
	}
	id, _ := o.Discovery.founded()
	return doubt{founders: id}
}

// unwatched returns Observation.Unwatched. A look can be slow, and its answers may be of any time
// in it. So a watch lasts from the end of its first look to the start of this one. But the wait for
// an election includes both: it delays each start of a whole cluster.
func (m *memory) unwatched(d doubt, now look) Duration {
	if d != m.doubt {
		m.doubt, m.first = d, now
	}
	switch {
	case d == doubt{}:
		return 0
	case d.election:
		return m.first.began
	}
	return now.ended - max(now.began-m.first.ended, 0)
}

// watched returns for how long this run has seen the doubt of this observation.
func (o Observation) watched() Duration { return o.Elapsed - o.Unwatched }
