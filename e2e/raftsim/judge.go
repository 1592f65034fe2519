package raftsim

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// judge checks the safety rules while a history runs, and collects the violations.
type judge struct {
	*clock
	tokenJudge
	badData
	size           int                   // the maximum number of voters
	lastCaughtUp   map[uint64]time.Time  // by member ID, when the member last had the whole log
	lastNoted      time.Time             // when lastCaughtUp was last updated
	gaps           map[uint64][]interval // by member ID, the past intervals in which the member was not caught up
	lastEvent      time.Time             // the time of the last event of the script
	lastHarm       time.Time             // the time of the last event that made a healthy server unhealthy
	addedByHand    time.Time             // when an operator last added a voter
	checkedChanges map[uint64]bool       // the IDs of the membership changes that have been checked
	removedMembers map[uint64]bool       // by member ID
	changers       map[uint64]changer    // by the ID of the change
	applied        map[uint64]entry      // by log index
	cluster        joiner.ID             // the current cluster
	violations     []string              // one message for each violation of a rule
}

// entry is the log entry that the members apply at one index.
type entry struct {
	cluster joiner.ID
	term    uint64
	data    []byte
}

// interval is a period in which a member was not caught up.
type interval struct{ from, to time.Time }

// changer describes the host that has requested a membership change, at the time of the request.
type changer struct {
	host            string // peer URL
	isLeaving       bool   // the host is removing its own member
	deadAfter       time.Duration
	observeStart    time.Time // when its last observation began
	observeEnd      time.Time // when that observation had all its answers
	previousRemoval time.Time // when it last requested the removal of a member, before this change
}

// noticeDelay is how long a host may take to notice the effect of an event.
const noticeDelay = 2 * time.Second

func newJudge(k *clock, size int) judge {
	return judge{
		clock:      k,
		recordedBy: map[string][]string{}, bootstrapped: map[joiner.ID]bool{},
		repairedBy:     map[uint64]string{},
		hostRecords:    map[string]*hostRecords{},
		knownWrong:     map[uint64]knowledge{},
		size:           size,
		gaps:           map[uint64][]interval{},
		lastCaughtUp:   map[uint64]time.Time{},
		checkedChanges: map[uint64]bool{},
		removedMembers: map[uint64]bool{},
		changers:       map[uint64]changer{},
		applied:        map[uint64]entry{},
		lastEvent:      k.now,
		lastHarm:       k.now,
	}
}

// noteCaughtUp records which members have the leader's whole log now.
func (j *judge) noteCaughtUp(c *Cluster) {
	before := j.lastNoted
	j.lastNoted = j.now
	for _, id := range c.caughtUpMembers() {
		if last := j.lastCaughtUp[id]; last.Before(before) && j.now.Sub(last) > time.Second {
			j.gaps[id] = append(j.gaps[id], interval{last, j.now})
		}
		j.lastCaughtUp[id] = j.now
	}
}

// checkChange checks a membership change when the first member applies it.
func (j *judge) checkChange(s *server, change etcd.ConfChange) {
	if j.checkedChanges[change.ID] {
		return
	}

	j.checkedChanges[change.ID] = true
	by := j.changers[change.ID]
	if change.Type == etcd.ConfChangeRemoveNode {
		j.removedMembers[change.NodeID] = true
		j.checkRemoval(s, change.NodeID, by)
	}

	before := voters(s)
	after := votersAfter(before, change)
	if len(after) > max(len(before), j.size) {
		j.violation("a change (%s of %x) made %d voters, the limit is %d", change.Type, change.NodeID, len(after), j.size)
	}

	if by.observeStart.After(j.lastHarm) && s.c.countHealthy(before) >= quorum(len(before)) && s.c.countHealthy(after) < quorum(len(after)) {
		j.violation("a change (%s of %x) left %d healthy of %d voters", change.Type, change.NodeID, s.c.countHealthy(after), len(after))
	}

	if by.isLeaving && by.observeStart.After(j.lastHarm) && s.c.arePartitionsVisible() && s.c.canElect(before, len(before)) && !s.c.canElect(after, len(after)) {
		j.violation("member %x has left, and the other voters cannot form a quorum with each other", change.NodeID)
	}
}

// checkStop checks that the other voters form a quorum without server s, which has been allowed to stop. The
// parameter began is when its host began the observation that allowed it.
func (c *Cluster) checkStop(s *server, began time.Time) {
	leader := c.leader()
	undisturbed := began.After(c.lastHarm) && began.After(c.addedByHand) // etcdctl ignores the restart lock
	if leader == nil || !s.isAnswering() || !undisturbed {
		return
	}

	all := voters(leader)
	without := filter.Drop(all, func(id uint64) bool { return id == s.id })
	if c.countHealthy(all) >= quorum(len(all)) && c.countHealthy(without) < quorum(len(all)) {
		c.violation("member %x is allowed to stop, which leaves %d healthy of %d voters", s.id, c.countHealthy(without), len(all))
	}

	if c.arePartitionsVisible() && c.canElect(all, len(all)) && !c.canElect(without, len(all)) {
		c.violation("member %x is allowed to stop, although the other voters cannot form a quorum with each other", s.id)
	}
}

// canElect reports whether one of the healthy servers in ids reaches enough of them to form a quorum of the given
// number of voters.
func (c *Cluster) canElect(ids []uint64, voters int) bool {
	some := filter.Keep(c.servers, func(s *server) bool { return s.isHealthy() && slices.Contains(ids, s.id) })
	return slices.ContainsFunc(some, func(candidate *server) bool {
		reached := filter.Keep(some, func(s *server) bool { return c.linked(candidate.url, s.url) })
		return len(reached) >= quorum(voters)
	})
}

// arePartitionsVisible reports whether a host can know which members cannot reach each other. A host cannot read the
// connections of a member that it does not reach, and can infer them only if firewalls are the only fault.
func (c *Cluster) arePartitionsVisible() bool {
	hasFirewallsAndBrokenLinks := len(c.firewalled) > 0 && len(c.brokenLinks) > 0
	return len(c.hidden) == 0 && !c.hadLiar && !hasFirewallsAndBrokenLinks
}

// votersAfter returns the voters after a change.
func votersAfter(before []uint64, change etcd.ConfChange) []uint64 {
	if change.Type == etcd.ConfChangeUpdateNode {
		return before
	}
	after := filter.Drop(before, func(id uint64) bool { return id == change.NodeID })
	if change.Type == etcd.ConfChangeAddNode {
		after = append(after, change.NodeID)
	}
	return after
}

// checkRemoval checks that a removed member was not caught up for all of --dead-after, and that the host has observed
// the cluster since its previous removal. The time is counted back from the host's last observation, because the host
// cannot notice a member that returns during or after it. A host that is leaving needs no evidence to remove its own
// member, and neither does one that has archived that member's data.
func (j *judge) checkRemoval(s *server, id uint64, by changer) {
	m := s.listedMember(id)
	own := s.c.serverAt(by.host)
	if m == nil {
		return
	}

	hasMemberData := own != nil && own.id == id
	isOwnMember := slices.Contains(m.PeerURLs, by.host) || hasMemberData
	if (by.isLeaving && isOwnMember) || j.repairedBy[id] == by.host {
		return
	}

	if since := by.observeEnd.Sub(j.lastCaughtUpAsOf(id, by.observeStart)); since < by.deadAfter-2*tick {
		j.violation("member %x was removed, although it was caught up %s earlier", id, since)
	}

	if by.previousRemoval.After(by.observeEnd) {
		j.violation("member %x was removed although its host has not observed the cluster since the previous removal", id)
	}
}

// lastCaughtUpAsOf returns when a member was last caught up, as a host that began to observe at the given time could
// know it. If a gap of the member ended after that time, the result is the start of that gap.
func (j *judge) lastCaughtUpAsOf(id uint64, at time.Time) time.Time {
	for _, gap := range j.gaps[id] {
		if gap.to.After(at) {
			return gap.from
		}
	}
	return j.lastCaughtUp[id]
}

// checkArchive checks that a host does not archive the data of a current member, unless its operator has confirmed
// that.
func (h *host) checkArchive(s *server) {
	if s == nil || h.policy.Consents {
		return
	}
	leader := h.c.leader()
	listed := leader != nil && leader.cluster == s.cluster && leader.listedMember(s.id) != nil
	isUsedAndNotRemoved := func() bool { return !h.c.removedMembers[s.id] && !h.disk().Unused }
	if listed || isUsedAndNotRemoved() {
		h.c.violation("the data of member %x is archived, although the member was never removed", s.id)
	}
}

// checkRefusal checks that a host is not refused permanently on the grounds that its member runs elsewhere. No
// history has two servers for one member or at one address, so only the liar or a problem of the host can justify
// that refusal.
func (h *host) checkRefusal(plan joiner.Plan) {
	seemsToRunElsewhere := plan.Reason == joiner.OwnURLsInUse || plan.Reason == joiner.DataElsewhere
	if seemsToRunElsewhere && !h.c.hadLiar && !h.hasTrouble {
		h.c.violation("a host is refused permanently: %s", plan.Text)
	}
}

// checkEntry checks that all members apply the same entries. Two clusters that both accept writes apply different
// entries, even if they have the same ID. A server that is being recovered is exempt, because it does not accept
// writes yet, and so is one of an earlier deployment. So are all once a majority has lost its past.
func (j *judge) checkEntry(s *server, e etcd.Entry) {
	if s.disk.recovery != nil || s.isOld || j.lostWrite != 0 {
		return
	}
	switch was, known := j.applied[e.Index]; {
	case !known:
		j.applied[e.Index] = entry{s.cluster, e.Term, e.Data}
	case was.cluster != s.cluster || was.term != e.Term || !bytes.Equal(was.data, e.Data):
		j.violation("two clusters accept writes: member %x of cluster %s applied an entry %d (term %d) that differs from the one of cluster %s (term %d)", s.id, s.cluster, e.Index, e.Term, was.cluster, was.term)
	}
}

// checkBootstrap checks that a token leads to only one cluster, no matter which hosts bootstrap it and when.
func (j *judge) checkBootstrap(cluster joiner.ID) {
	if j.cluster != 0 && j.cluster != cluster {
		j.violation("the hosts of one token bootstrapped two clusters, %s and %s", j.cluster, cluster)
	}
	j.cluster = cluster
}

// acceptRecovery makes the log on disk d the reference, because a recovery continues from it. Entries that only other
// members had are forgotten, and the membership changes that d has not applied yet are not checked.
func (j *judge) acceptRecovery(d *disk) {
	for _, e := range d.unapplied() {
		if e.Type == etcd.EntryConfChange {
			change, _ := readChange(e)
			j.checkedChanges[change.ID] = true
			if change.Type == etcd.ConfChangeRemoveNode {
				j.removedMembers[change.NodeID] = true
			}
		}
	}

	for index := range j.applied {
		if index > d.applied {
			delete(j.applied, index)
		}
	}
}

// seconds returns the time since the start of the history.
func (j *judge) seconds() float64 { return j.elapsed.Seconds() }

// violation records the violation of a rule, with the virtual time.
func (j *judge) violation(format string, args ...any) {
	j.violations = append(j.violations, fmt.Sprintf(format, args...)+fmt.Sprintf(", at %.3f", j.seconds()))
}

func voters(s *server) (ids []uint64) {
	for _, m := range s.memberList() {
		if !m.Learner {
			ids = append(ids, uint64(m.ID))
		}
	}
	return ids
}

func (c *Cluster) countHealthy(ids []uint64) (n int) {
	for _, id := range ids {
		if s := c.byID(id); s != nil && s.isHealthy() {
			n++
		}
	}
	return n
}

// isHealthy reports whether a server answers, is on the larger side of any partition, and reaches the leader if there
// is one.
func (s *server) isHealthy() bool {
	leader := s.c.leader()
	if !s.isAnswering() || s.c.isIsolated(s.url) || s.c.minoritySide[s.url] {
		return false
	}
	return leader == nil || s.c.linked(s.url, leader.url)
}

// allHealthy returns the healthy servers.
func (c *Cluster) allHealthy() []*server {
	return filter.Keep(c.servers, func(s *server) bool { return s.isHealthy() })
}
