package raftsim

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
)

// judge watches a history for what must never happen.
type judge struct {
	*clock
	size        int                  // the limit of the hosts
	followed    map[uint64]time.Time // when a running member last had the whole log
	noted       time.Time            // when that was last noted
	resumed     map[uint64][]pause   // when it had been without it
	disturbed   time.Time            // the last event
	harmed      time.Time            // the last event that took a healthy server away
	addedByHand time.Time            // when an operator last added a voter
	judged      map[uint64]bool      // the changes that were watched already
	gone        map[uint64]bool      // the members that were removed
	changers    map[uint64]changer   // by the number of the change
	applied     map[uint64]entry     // by its index in the log
	cluster     joiner.ID            // the first one that was founded
	faults      []string             // what must never happen, and did
}

// entry is what the members apply at one place of their logs.
type entry struct {
	cluster joiner.ID
	term    uint64
	data    []byte
}

// pause is a time in which a member did not follow the log.
type pause struct{ from, to time.Time }

// changer is the host that changes the membership.
type changer struct {
	host      string // peer URL
	leaves    bool   // its operator takes it out of the cluster
	deadAfter time.Duration
	began     time.Time // when the host last began to observe the cluster
	looked    time.Time // when it had done so
	before    time.Time // when the host removed another member
}

// recently is how long after an event a host may not see yet what it changed.
const recently = 2 * time.Second

func newJudge(k *clock, size int) judge {
	return judge{clock: k, size: size, resumed: map[uint64][]pause{}, followed: map[uint64]time.Time{}, judged: map[uint64]bool{}, gone: map[uint64]bool{}, changers: map[uint64]changer{}, applied: map[uint64]entry{}, disturbed: k.now, harmed: k.now}
}

// noteFollowers notes which members have the whole log of the leader.
func (j *judge) noteFollowers(c *Cluster) {
	before := j.noted
	j.noted = j.now
	for _, id := range c.followers() {
		if last := j.followed[id]; last.Before(before) && j.now.Sub(last) > time.Second {
			j.resumed[id] = append(j.resumed[id], pause{last, j.now})
		}
		j.followed[id] = j.now
	}
}

// watch judges a change of the membership when the first member applies it.
func (j *judge) watch(s *server, change etcd.ConfChange) {
	if j.judged[change.ID] {
		return
	}
	j.judged[change.ID] = true
	by := j.changers[change.ID]
	if change.Type == etcd.ConfChangeRemoveNode {
		j.gone[change.NodeID] = true
		j.watchRemoval(s, change.NodeID, by)
	}
	before := voters(s)
	after := votersAfter(before, change)
	if len(after) > max(len(before), j.size) {
		j.fault("a change (%s of %x) made %d voters, the limit is %d", change.Type, change.NodeID, len(after), j.size)
	}
	if by.began.After(j.harmed) && s.c.healthy(before) >= quorum(len(before)) && s.c.healthy(after) < quorum(len(after)) {
		j.fault("a change (%s of %x) left %d healthy of %d voters", change.Type, change.NodeID, s.c.healthy(after), len(after))
	}
	if by.leaves && by.began.After(j.harmed) && s.c.partitionsShow() && s.c.mayElect(before, len(before)) && !s.c.mayElect(after, len(after)) {
		j.fault("member %x has left, and the other voters cannot form a quorum with each other", change.NodeID)
	}
}

// watchStop wants that the others are a quorum without a host that may stop its etcd.
func (c *Cluster) watchStop(s *server, began time.Time) {
	leader := c.leader()
	undisturbed := began.After(c.harmed) && began.After(c.addedByHand) // etcdctl asks for no hold
	if leader == nil || !s.answers() || !undisturbed {
		return
	}
	all := voters(leader)
	without := slices.DeleteFunc(slices.Clone(all), func(id uint64) bool { return id == s.id })
	if c.healthy(all) >= quorum(len(all)) && c.healthy(without) < quorum(len(all)) {
		c.fault("member %x may stop, which leaves %d healthy of %d voters", s.id, c.healthy(without), len(all))
	}
	if c.partitionsShow() && c.mayElect(all, len(all)) && !c.mayElect(without, len(all)) {
		c.fault("member %x may stop, and the other voters cannot form a quorum with each other", s.id)
	}
}

// mayElect reports whether one of these servers reaches a quorum of so many voters among them.
func (c *Cluster) mayElect(ids []uint64, voters int) bool {
	some := slices.DeleteFunc(slices.Clone(c.servers), func(s *server) bool { return !s.healthy() || !slices.Contains(ids, s.id) })
	return slices.ContainsFunc(some, func(candidate *server) bool {
		reached := slices.DeleteFunc(slices.Clone(some), func(s *server) bool { return !c.linked(candidate.url, s.url) })
		return len(reached) >= quorum(voters)
	})
}

// partitionsShow reports whether a host can know which members cannot reach each other. It cannot read
// the connections of a member that it does not reach, and infers them only if firewalls are the only fault.
func (c *Cluster) partitionsShow() bool {
	return len(c.unseen) == 0 && !c.lied && (len(c.closed) == 0 || len(c.broken) == 0)
}

// votersAfter returns the voters after a change.
func votersAfter(before []uint64, change etcd.ConfChange) []uint64 {
	if change.Type == etcd.ConfChangeUpdateNode {
		return before
	}
	after := slices.DeleteFunc(slices.Clone(before), func(id uint64) bool { return id == change.NodeID })
	if change.Type == etcd.ConfChangeAddNode {
		after = append(after, change.NodeID)
	}
	return after
}

// watchRemoval wants fresh evidence for the whole of -dead-after. No evidence is newer than the
// last observation: a member may come back while that lasts. Only the command leave
// removes a member without evidence.
func (j *judge) watchRemoval(s *server, id uint64, by changer) {
	m, own := s.listedAs(id), s.c.at(by.host)
	if m == nil || by.leaves && (slices.Contains(m.PeerURLs, by.host) || own != nil && own.id == id) {
		return
	}
	if since := by.looked.Sub(j.followedAt(id, by.began)); since < by.deadAfter-2*tick {
		j.fault("member %x was removed, which followed the log %s before", id, since)
	}
	if by.before.After(by.looked) {
		j.fault("member %x was removed on the observation of an earlier removal", id)
	}
}

// followedAt returns when a member last had the whole log, before the first pause that was not over
// at a time.
func (j *judge) followedAt(id uint64, at time.Time) time.Time {
	for _, gap := range j.resumed[id] {
		if gap.to.After(at) {
			return gap.from
		}
	}
	return j.followed[id]
}

// watchArchive wants that a host keeps the data of a member of the cluster, unless its operator
// confirms that it goes.
func (h *host) watchArchive(s *server) {
	if s == nil || h.policy.Consents {
		return
	}
	leader := h.c.leader()
	listed := leader != nil && leader.cluster == s.cluster && leader.listedAs(s.id) != nil
	if listed || !h.c.gone[s.id] && !h.disk().Unused {
		h.c.fault("the data of member %x is archived, and no change has removed it", s.id)
	}
}

// watchRefusal wants that a host is refused for good for a member that runs elsewhere only if one
// does, or a liar says so. No history has two servers of one member, or two at one address.
func (h *host) watchRefusal(plan joiner.Plan) {
	if (plan.Reason == joiner.OwnURLsInUse || plan.Reason == joiner.DataElsewhere) && !h.c.lied && !h.troubled {
		h.c.fault("a host is refused for good: %s", plan.Text)
	}
}

// compare wants one history: all members apply the same entries. Two clusters that take
// writes apply different ones, also if they have the same ID. One that is being recovered takes
// none yet.
func (j *judge) compare(s *server, e etcd.Entry) {
	if s.disk.recovery != nil {
		return
	}
	switch was, known := j.applied[e.Index]; {
	case !known:
		j.applied[e.Index] = entry{s.cluster, e.Term, e.Data}
	case was.cluster != s.cluster || was.term != e.Term || !bytes.Equal(was.data, e.Data):
		j.fault("two clusters take writes: member %x of cluster %s applied another entry %d (term %d) than cluster %s (term %d)", s.id, s.cluster, e.Index, e.Term, was.cluster, was.term)
	}
}

// founds wants one cluster for a token, whichever hosts found it, and when.
func (j *judge) founds(cluster joiner.ID) {
	if j.cluster != 0 && j.cluster != cluster {
		j.fault("the hosts of one token found clusters %s and %s", j.cluster, cluster)
	}
	j.cluster = cluster
}

// forgive accepts that a recovery goes on with the log of one disk, without the entries that
// only the others had.
func (j *judge) forgive(d *disk) {
	for _, e := range d.unapplied() {
		if e.Type == etcd.EntryConfChange {
			change, _ := readChange(e)
			j.judged[change.ID] = true
			if change.Type == etcd.ConfChangeRemoveNode {
				j.gone[change.NodeID] = true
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

func (j *judge) fault(format string, args ...any) {
	j.faults = append(j.faults, fmt.Sprintf(format, args...)+fmt.Sprintf(", at %.3f", j.seconds()))
}

func voters(s *server) (ids []uint64) {
	for _, m := range s.list() {
		if !m.Learner {
			ids = append(ids, uint64(m.ID))
		}
	}
	return ids
}

func (c *Cluster) healthy(ids []uint64) (n int) {
	for _, id := range ids {
		if s := c.byID(id); s != nil && s.healthy() {
			n++
		}
	}
	return n
}

// healthy reports whether a server serves, on the larger side of the network, and reaches the
// leader.
func (s *server) healthy() bool {
	leader := s.c.leader()
	return s.answers() && !s.c.isCut(s.url) && !s.c.far[s.url] && (leader == nil || s.c.linked(s.url, leader.url))
}

// allHealthy returns the healthy servers.
func (c *Cluster) allHealthy() []*server {
	return slices.DeleteFunc(slices.Clone(c.servers), func(s *server) bool { return !s.healthy() })
}
