package raftsim

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/joiner"
)

// hostRecords is what a host keeps in its history about the data of the members.
type hostRecords struct {
	verdict divergence.Verdict
	// timeline is that of the member with the ID timelineOf.
	timeline   int
	timelineOf uint64
}

func (c *Cluster) recordsAt(url string) *hostRecords {
	if c.hostRecords[url] == nil {
		c.hostRecords[url] = &hostRecords{}
	}
	return c.hostRecords[url]
}

func (h *host) records() *hostRecords { return h.c.recordsAt(h.policy.PeerURLs[0]) }

// contradictsTimelineOf reports whether the host has recorded a timeline for its member own, and s has another one.
func (r *hostRecords) contradictsTimelineOf(own, s *server) bool {
	return r.timelineOf == own.id && r.timeline != s.disk.keys.timeline
}

func (s *server) isConfirmedOutvoted() bool {
	return s.c.comparesData && s.c.recordsAt(s.url).verdict.Confirmed == joiner.ID(s.id)
}

// verdictOn is host.Host.Verdict. The leader answers the read of the cluster's key.
func (h *host) verdictOn(c joiner.Cluster) (_ divergence.Verdict, isRead bool) {
	v, leader := h.records().verdict, h.c.leader()
	if leader != nil {
		v = v.Adopt(divergence.ParseVerdict(leader.disk.keys.verdict), h.c.now)
	}
	return v.Among(c.Members), leader != nil
}

// compareData is the part of maintain that updates the verdict, records the timeline, and takes the leadership from an
// outvoted member. It reports whether the host should stop its member.
func (h *host) compareData(forcesHashes bool) (mustStop bool) {
	h.beginRun()
	own := h.c.serverAt(h.policy.PeerURLs[0])
	o, err := h.Observe(h.ctx)
	must(err)
	if own == nil || !o.Disk.Running || !o.IsMember() {
		return false
	}

	c := o.Clusters[0]
	status, _ := joiner.StatusOf(h.policy, o)
	verdict := h.updateVerdict(status, forcesHashes)
	if h.c.serverAt(own.url) != own || !own.isRunning() { // the host has lost its power meanwhile
		return false
	}
	h.records().verdict = verdict

	found := verdict.WithSample(h.sample, c.Members)
	if !found.Doubts(o.Disk.MemberID) {
		h.records().timeline, h.records().timelineOf = own.disk.keys.timeline, own.id
	}

	c.MarkOutvoted(verdict.Outvotes)
	if next, exists := c.Successor(func(m joiner.Member) bool { return !found.Doubts(m.ID) }); exists && found.Outvotes(c.Leader) {
		_ = h.moveLeader(uint64(next.ID)) // the next run tries again
	}
	if !own.isConfirmedOutvoted() {
		return false
	}

	o, err = h.Observe(h.ctx)
	must(err)
	h.addSelfRepair(&o, own)
	why := joiner.WhyNotStopOutvoted(h.policy, o)
	if why != "" {
		h.log(h.policy.Name + " does not stop its member, because " + why)
	}
	return why == "" && own.isRunning()
}

// updateVerdict takes a sample and, if all voters answer, may compare the hashes. A history is shorter than a day, so the
// daily comparison falls on one run in four.
func (h *host) updateVerdict(status joiner.Status, forcesHashes bool) divergence.Verdict {
	c, self := status.Cluster, status.Self
	before, _ := h.verdictOn(c)
	h.sampleVoters(c)
	verdict := before.AfterSample(h.sample, c.Members, self, h.c.now)

	var compared []joiner.ID
	for _, s := range h.confirmedVoters(c) {
		compared = append(compared, joiner.ID(s.id))
	}
	mayCompare := len(compared)+len(verdict.LeftOutOfHashes(status)) == countVoters(c) && len(compared) >= 3
	found := h.sample
	if mayCompare && (forcesHashes || verdict.AreHashesDue(self, false, h.c.now) || h.c.random.IntN(4) == 0) {
		found = h.compareVoters(c, (*server).content)
		verdict = verdict.AfterHashes(found, compared, c.Members, self, h.c.now)
	}

	isNews := !verdict.Tried.Equal(before.Tried) || !verdict.Sampled.Equal(before.Sampled)
	if isNews && h.shareVerdict(verdict) == nil {
		verdict = verdict.AfterSharing()
		h.c.noteKnowledge(verdict, found.Agreeing)
	}
	return verdict
}

func (h *host) shareVerdict(v divergence.Verdict) error {
	at := h.anyWithQuorum()
	if at == nil {
		return errUnreachable
	}

	value := v.Shared().Value()
	return h.writeKeys(at, requestTimeout, func(k *keys) error {
		k.verdict = value
		return nil
	})
}

// knowledge is what the hosts have found out about a member with a wrong value. Only the checks read it.
type knowledge struct {
	since    time.Time
	value    int
	majority []joiner.ID // that has outvoted it
}

func (c *Cluster) noteKnowledge(v divergence.Verdict, majority []joiner.ID) {
	for _, s := range c.servers {
		_, isKnown := c.knownWrong[s.id]
		if value := s.disk.keys.wrongValue; value != 0 && v.Outvotes(joiner.ID(s.id)) && !isKnown {
			c.knownWrong[s.id] = knowledge{c.now, value, majority}
		}
	}
}

// isKnownToBeWrong reports whether the cluster's key has named a member before a time, and the member still has that value.
func (c *Cluster) isKnownToBeWrong(member joiner.ID, before time.Time) bool {
	known, s := c.knownWrong[uint64(member)], c.byID(uint64(member))
	return s != nil && known.value != 0 && s.disk.keys.wrongValue == known.value && known.since.Before(before)
}

// hasOutvotedWrongValue reports whether a member was in the majority against a wrong value that another one still has.
func (c *Cluster) hasOutvotedWrongValue(sound *server) bool {
	for _, known := range c.knownWrong {
		hasIt := func(s *server) bool { return s.disk.keys.wrongValue == known.value }
		if slices.Contains(known.majority, joiner.ID(sound.id)) && slices.ContainsFunc(c.servers, hasIt) {
			return true
		}
	}
	return false
}

// checkUseOfData checks each decision of a host against what was known when it began to observe.
func (h *host) checkUseOfData(d joiner.Decision) {
	o, plan := d.Observation, d.Plan
	own := h.c.serverAt(h.policy.PeerURLs[0])
	joins := plan.Step == joiner.StepAdd || (plan.Step == joiner.StepEmit && o.Disk.State == joiner.DiskFresh)

	switch {
	case joins && len(o.Clusters) > 0 && h.c.isKnownToBeWrong(o.Clusters[0].Leader, h.observeStart):
		h.c.violation("%s copies the data of the leader %s, which is known to be wrong", h.policy.Name, o.Clusters[0].Leader)
	case plan.Step == joiner.StepMoveLeader && h.c.isKnownToBeWrong(plan.Member.ID, h.observeStart):
		h.c.violation("%s hands the leadership to member %s, which is known to be wrong", h.policy.Name, plan.Member.ID)
	case plan.Reason == joiner.DataRemoved && own != nil && own.isConfirmedOutvoted():
		h.c.violation("%s archives the data of its outvoted member only because that was removed", h.policy.Name)
	case plan.Reason == joiner.ResumeUnconfirmed && own != nil && own.disk.isOldDisk:
		h.c.violation("%s starts on a disk of an earlier deployment without a quorum", h.policy.Name)
	}
}
