package raftsim

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// badData is the state of a history in which data is damaged, diverges or goes back in time.
type badData struct {
	// comparesData is set by the first such event. Until then, no comparison could find anything, so hosts skip them.
	comparesData bool
	// timersResume is the end of a period in which no host runs maintain by itself.
	timersResume time.Time
	// lostWrite is an acknowledged write that a wiped or reverted majority has lost, or 0. From then on there are two
	// histories, so raft's own guarantees no longer hold.
	lostWrite int
	// hasWrongQuorum reports that a quorum has had the same wrong value at some time.
	hasWrongQuorum bool
	// repairedBy has the peer URL of the host that has archived the data of a member by itself, by member ID.
	repairedBy map[uint64]string
	// unavoidable lists the losses that no host can tell from a divergence of its own member. See checkSelfRepair.
	unavoidable []string
	// hostRecords has what each host keeps outside of its data directory, by its peer URL.
	hostRecords map[string]*hostRecords
	// knownWrong has the members with a wrong value that the cluster's key has named as outvoted, by member ID.
	knownWrong map[uint64]knowledge
	// acknowledged returns the writes that the client has seen succeed.
	acknowledged func() []int
}

// dataFaults is what is wrong with one disk, and what its host has recorded about that.
type dataFaults struct {
	isDamaged    bool
	hasDiverged  bool   // its keys were wrong at some time
	hasMerged    bool   // see noteMerge
	isOldDisk    bool   // it stands for a disk of an earlier deployment with the same IDs
	otherHistory string // the record of a refused start
}

// content is what a comparison sees of a member's keys.
type content struct {
	wrongValue, timeline int
	hasLostWrite         bool
}

func (s *server) content() content {
	k := s.disk.keys
	return content{k.wrongValue, k.timeline, slices.Contains(k.writes, s.c.lostWrite)}
}

// sampledContent is what the few keys of a sample show. They miss every second wrong value.
func (s *server) sampledContent() content {
	c := s.content()
	c.wrongValue *= c.wrongValue % 2
	return c
}

func (s *server) hasBadData() bool {
	return s.disk.isDamaged || s.disk.isOldDisk || s.disk.keys.wrongValue != 0
}

// addDataFaults adds what the check of the data finds. It cannot read the log of a running etcd.
func (s *server) addDataFaults(d *joiner.Disk) {
	if d.Running {
		return
	}

	state, _, err := s.disk.InitialState()
	must(err)
	d.Commit, d.OtherHistory = state.Commit, s.disk.otherHistory
	d.LastTerm, _ = s.disk.lastEntry()
	if s.disk.isDamaged { // as in package datadir, only the IDs are known
		*d = joiner.Disk{
			State: joiner.DiskDamaged, MemberID: d.MemberID, ClusterID: d.ClusterID, Record: d.Record,
			Detail: "a record is torn",
		}
	}
}

// addComparisons adds the results of comparing keys (host.Scanner, Complete and WithSelfRepair).
func (h *host) addComparisons(o *joiner.Observation) {
	for _, c := range o.Clusters {
		verdict, isRead := h.verdictOn(c)
		if o.Disk.Running {
			c.MarkOutvoted(verdict.Outvotes)
		}
		if o.Disk.State != joiner.DiskFresh {
			continue
		}

		h.sampleVoters(c)
		status, _ := joiner.StatusOf(h.policy, *o)
		if found := verdict.AfterLossOf(status.Own()).WithSample(h.sample, c.Members); len(found.Differing) > 0 {
			o.Divergence = found
		}
		if !isRead {
			o.Divergence.Unread = "no leader answers"
		}
	}

	own := h.c.serverAt(h.policy.PeerURLs[0])
	if own == nil || o.Disk.State == joiner.DiskFresh || o.Disk.Running {
		return
	}
	if o.IsMember() && o.Disk.State == joiner.DiskData {
		o.Keys = compareDisk(own, h.confirmedVoters(o.Clusters[0]))
	}
	o.HasOtherTimeline = o.Disk.State == joiner.DiskData && h.records().contradictsTimelineOf(own, own)
	h.addSelfRepair(o, own)
}

func (h *host) addSelfRepair(o *joiner.Observation, own *server) {
	wasOutvoted := o.Disk.State == joiner.DiskData && own.isConfirmedOutvoted()
	if !wasOutvoted && !o.HasBadData() {
		return
	}

	r := o.Disk.Record
	isRepeated := r != nil && r.Repair != nil && h.c.now.Sub(r.Repair.Time) < joiner.SelfRepairPause
	facts := &joiner.SelfRepairFacts{WasOutvoted: wasOutvoted, HasUsualPaths: true, IsRepeated: isRepeated}
	o.SelfRepair = facts
	if len(o.Clusters) == 0 {
		return
	}

	c := o.Clusters[0]
	verdict, _ := h.verdictOn(c)
	h.sampleVoters(c)
	facts.Running, facts.IsInMajority = verdict.WithSample(h.sample, c.Members), verdict.IsInMajority(o.Disk.MemberID)
	o.Keys = o.Keys.WithoutAnswersOf(verdict.Outvotes)
	for _, id := range facts.Running.Agreeing {
		other := h.c.byID(uint64(id))
		if other == nil || other == own {
			continue
		}
		facts.SharesTimeline = facts.SharesTimeline || other.disk.keys.timeline == own.disk.keys.timeline
		if own.disk.isDamaged && h.records().contradictsTimelineOf(own, other) {
			facts.ClusterTimeline = joiner.TimelineUnrelated
		}
	}
}

// confirmedVoters returns the voters that have answered with a quorum, and still answer.
func (h *host) confirmedVoters(c joiner.Cluster) (all []*server) {
	for _, m := range c.Members {
		if s := h.c.byID(uint64(m.ID)); s != nil && s.isAnswering() && !m.Learner && m.Health.QuorumConfirmed {
			all = append(all, s)
		}
	}
	return all
}

// sampleVoters updates h.sample. If the comparison has no result, the last one stays until a member that has
// differed leaves the cluster (package host, compareAgain).
func (h *host) sampleVoters(c joiner.Cluster) {
	found := h.compareVoters(c, (*server).sampledContent)
	hasLeft := func(id joiner.ID) bool { return memberIn(c.Members, id) == nil }
	if len(found.Agreeing)+len(found.Differing) > 0 || slices.ContainsFunc(h.sample.Differing, hasLeft) {
		h.sample = found
	}
}

// compareVoters compares what a sample or a hash shows of each voter that answers.
func (h *host) compareVoters(c joiner.Cluster, shown func(*server) content) joiner.Divergence {
	var samples []divergence.Sample
	for _, s := range h.confirmedVoters(c) {
		seen := shown(s)
		key := divergence.Key{Created: int64(seen.timeline), Modified: int64(seen.wrongValue)}
		if seen.hasLostWrite {
			key.Name = "lost"
		}
		responses := map[divergence.Request]divergence.Response{{}: {Keys: []divergence.Key{key}}}
		samples = append(samples, divergence.Sample{Member: joiner.ID(s.id), Responses: responses})
	}
	return divergence.OfMembers(samples, countVoters(c))
}

func countVoters(c joiner.Cluster) int {
	return len(filter.Drop(c.Members, func(m joiner.Member) bool { return m.Learner }))
}

func compareDisk(own *server, others []*server) (result joiner.KeyComparison) {
	differing := map[content][]joiner.ID{}
	for _, s := range others {
		theirs := s.sampledContent()
		if theirs == own.sampledContent() {
			result.Agreeing = append(result.Agreeing, joiner.ID(s.id))
			continue
		}

		differing[theirs] = append(differing[theirs], joiner.ID(s.id))
		if len(differing[theirs]) > len(result.Differing) {
			result.Differing, result.Difference = differing[theirs], "a key differs"
		}
	}
	return result
}

// recordOtherHistory keeps the proof on which a start is refused.
func (h *host) recordOtherHistory(d joiner.Decision) {
	if s := h.c.serverAt(h.policy.PeerURLs[0]); s != nil && h.c.comparesData && d.Plan.Step == joiner.StepRefuse {
		s.disk.otherHistory = d.Observation.OtherHistory(d.Policy)
	}
}

// archiveUnasked executes the first step of a self-repair.
func (h *host) archiveUnasked(plan joiner.Plan) error {
	url := h.policy.PeerURLs[0]
	s := h.c.serverAt(url)
	if s == nil || s.isRunning() || h.ctx.Err() != nil { // the power has failed since the decision
		return errChanged
	}

	h.checkSelfRepair(s)
	h.c.archive(url, plan)
	h.c.repairedBy[s.id] = url
	h.c.records[url] = &joiner.BootstrapRecord{
		Token: h.observed.Discovery.Token, MemberID: joiner.ID(s.id), Spent: true,
		Repair: &joiner.RepairRecord{Time: h.c.now.Round(time.Second), IsUnasked: true},
	}
	return nil
}

// checkSelfRepair checks that a host which archives its data by itself gives up neither a sound member nor the only
// copy of an acknowledged write, and leaves a quorum of usable disks.
//
// There are two exceptions, in which a sound member looks exactly like one that has diverged. They are recorded in
// unavoidable. One is that a quorum has the same wrong value, as after a leader has sent its database to a follower,
// before any host knew that this value was wrong.
// The other is that reverted machines have elected a leader for the very term of this log's last entry. Raft then takes
// the two logs for one, and the member replicates.
func (h *host) checkSelfRepair(s *server) {
	c := h.c
	others := filter.Drop(c.servers, func(o *server) bool { return o == s })
	isOnlyCopy := func(n int) bool {
		hasIt := func(o *server) bool { return slices.Contains(o.disk.keys.writes, n) }
		return hasIt(s) && !slices.ContainsFunc(others, hasIt)
	}
	isSound := !s.disk.isDamaged && !s.disk.hasDiverged
	hasLostItsPast := c.lostWrite != 0 && !s.content().hasLostWrite // raft's snapshot may have done that, too
	voters := countVoters(h.observed.Clusters[0])
	hasOtherTimeline := func(o *server) bool { return h.records().contradictsTimelineOf(s, o) }

	switch {
	case isSound && c.hasOutvotedWrongValue(s):
		c.violation("the last right copy is archived: member %x has outvoted the value that the others have now", s.id)
	case s.disk.isDamaged && c.lostWrite != 0 && slices.ContainsFunc(others, hasOtherTimeline):
		c.violation("the only disk of the lost cluster is archived: member %x is damaged, and the others were wiped", s.id)
	case isSound && c.hasWrongQuorum:
		c.unavoidable = append(c.unavoidable, "a quorum has the same wrong value")
	case isSound && s.disk.hasMerged:
		c.unavoidable = append(c.unavoidable, "reverted machines have reused a term")
	case isSound && slices.ContainsFunc(c.acknowledged(), isOnlyCopy):
		c.violation("the only good disk is archived: member %x alone has an acknowledged write", s.id)
	case isSound && !hasLostItsPast:
		c.violation("the data of the sound member %x is archived", s.id)
	case h.observeStart.After(c.lastEvent) && countUsable(others) < quorum(voters):
		c.violation("member %x gives up its data, although only %d of %d voters have usable data",
			s.id, countUsable(others), voters)
	}
}

func countUsable(some []*server) int {
	return len(filter.Keep(some, func(s *server) bool { return !s.disk.isDamaged }))
}

// noteMerge must be called for each message that a server receives. It records that the only good disk has heard from a
// reverted machine that leads in the term of its own last entry.
func (s *server) noteMerge(from *server) {
	if s.c.lostWrite == 0 || !from.isLeader() {
		return
	}

	own, theirs := s.content(), from.content()
	term, _ := s.disk.lastEntry()
	if own.hasLostWrite && !theirs.hasLostWrite && own.timeline == theirs.timeline && term == from.term() {
		s.disk.hasMerged = true
	}
}

// noteWrongQuorum must be called when a wrong value has reached another disk.
func (s *server) noteWrongQuorum() {
	value := s.disk.keys.wrongValue
	if value == 0 {
		return
	}

	s.disk.hasDiverged = true
	same := filter.Keep(s.c.servers, func(o *server) bool { return o.disk.keys.wrongValue == value })
	s.c.hasWrongQuorum = s.c.hasWrongQuorum || len(same) >= quorum(len(voters(s)))
}
