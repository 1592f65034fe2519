package joiner

// memory is what a run knows from its earlier looks and steps.
type memory struct {
	confirmed Duration
	added     bool // also if the answer was lost
	told      bool // the progress, by a leader
	untold    int
	heard     bool
	doubt     doubt // of the last look
	first     look  // the first one in a row with this doubt
}

// look has the times of an observation, since the start of the run.
type look struct{ began, ended Duration }

// note learns from an observation whose look began at a time of the run, and completes it.
func (m *memory) note(o *Observation, began Duration) {
	if c, found := o.cluster(o.Disk.ClusterID); found && o.Disk.mayMove(c) {
		m.confirmed = o.Elapsed
	}
	if !m.told {
		m.noteLeader(*o)
	}
	m.heard = m.heard || o.Discovery.Listed() && o.hearsCluster()
	o.Confirmed, o.Added, o.Untold, o.Heard = m.confirmed, m.added, m.untold, m.heard
	o.Unwatched = m.unwatched(o.doubt(), look{began, o.Elapsed})
}

// hearsCluster reports whether a member that has run answers, or a server that may be one. Its
// cluster may have another ID than the list, as after a restore.
func (o Observation) hearsCluster() bool {
	_, denied := o.denied()
	return len(o.Clusters)+len(o.Disputes) > 0 || o.hasStarted() || denied
}

func (m *memory) noteLeader(o Observation) {
	before := m.untold
	m.untold = 0
	if c, _ := o.ours(); c != nil {
		m.told = c.ProgressUnknown == ""
		if leader, _ := c.member(c.Leader); !m.told && leader.Health.Reached != "" {
			m.untold = before + 1
		}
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
