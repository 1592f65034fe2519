package simulator

import (
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Key is equal for clusters that will behave in the same way. It identifies members by their position in the list, so IDs
// do not matter. Terms and revisions only matter to plans that were made earlier, which PlanKey covers. The key does not
// include the liar.
func (c *Cluster) Key() string {
	b := make([]byte, 0, 64+48*len(c.Members))
	b = append(b, c.Version.String()...)
	b = append(b, flag(c.Strict), byte('0'+c.MaxLearners), byte('a'+c.position(c.Leader)))
	b = c.appendPending(appendTime(b, c.leaderAge()))
	for i := range c.Members {
		b = c.Members[i].appendKey(b)
	}
	return string(c.appendLock(b))
}

// leaderAge returns the time since the last leader change, as far as it matters. That time limits how long a member can
// have been seen as stalled, so it is capped at the longest time that any member has been down. Without a leader, it only
// determines whether the deposed leader still accepts proposals.
func (c *Cluster) leaderAge() time.Duration {
	if c.Leader == 0 {
		return min(c.LeaderSince, electionTimeout)
	}
	var down time.Duration
	for i := range c.Members {
		if m := &c.Members[i]; m.State != Healthy {
			down = max(down, m.Since)
		}
	}
	return min(c.LeaderSince, down)
}

func (c *Cluster) appendPending(b []byte) []byte {
	b = append(b, byte('a'+c.position(c.deposed)))
	if p := c.pending; p != nil {
		b = appendURLs(append(b, p.what, byte('a'+c.position(p.id)), flag(p.learner)), p.peerURLs)
	}
	return b
}

func flag(set bool) byte {
	if set {
		return '+'
	}
	return '-'
}

// position returns the position of a member in the list, starting at 1, or 0.
func (c *Cluster) position(id joiner.ID) int {
	return 1 + slices.IndexFunc(c.Members, func(m Member) bool { return m.ID == id })
}

func appendTime(b []byte, d time.Duration) []byte {
	return append(strconv.AppendInt(b, int64(d/time.Millisecond), 36), ' ')
}

func (m *Member) appendKey(b []byte) []byte {
	b = append(b, '|', flag(m.Learner), flag(m.Named), flag(m.Published), byte('0'+m.State), byte('0'+m.Log))
	if m.State != Healthy {
		b = appendTime(b, m.Since)
	}
	if m.State != Dead && m.State != Unstarted { // they start with new connections
		b = appendTime(b, m.Up)
	}
	b = append(b, m.Name...)
	return appendURLs(b, m.PeerURLs)
}

func appendURLs(b []byte, urls []string) []byte {
	for _, u := range urls {
		b = append(append(b, ' '), u...)
	}
	return b
}

func (c *Cluster) appendLock(b []byte) []byte {
	b = append(append(b, '|'), c.NoLock...)
	if i := c.intent; i != nil {
		b = appendTime(append(c.appendLockTarget(b, i), i.Purpose...), time.Duration(i.Left))
	}
	if i := c.joinRecord; i != nil {
		b = c.appendLockTarget(append(b, '|'), i)
	}
	return b
}

func (c *Cluster) appendLockTarget(b []byte, i *joiner.Lock) []byte {
	for _, id := range append([]joiner.ID{i.Replaces, i.Former}, i.Of...) {
		b = append(b, byte('a'+c.position(id)))
	}
	return appendURLs(strconv.AppendInt(b, int64(i.Size), 10), i.PeerURLs)
}

// PlanKey is equal for plans that have the same result in this cluster. It is for tests in which a host acts some time
// after its decision.
func (c *Cluster) PlanKey(plan joiner.Plan) string {
	b := append([]byte(plan.Step), ' ')
	b = append(append(b, plan.Reason...), ' ', flag(plan.Learner), flag(plan.Seen == nil || c.hasMembers(plan.Seen)))
	if m := plan.Member; m != nil {
		b = appendURLs(append(b, byte('a'+c.position(m.ID)), flag(m.Started())), m.PeerURLs)
	}
	if i := plan.Lock; i != nil {
		isJoinRecord := c.joinRecord != nil && i.Revision == c.joinRecord.Revision
		hasLease := c.intent != nil && c.intent.Lease == i.Lease
		b = append(b, '|', flag(i.Lease == 0), flag(isJoinRecord), flag(i.Revision == c.lockRevision()), flag(hasLease))
		b = c.appendLockTarget(append(b, i.Purpose...), i)
	}
	return string(b)
}

// appendData adds the members in the data of a host.
func (c *Cluster) appendData(b []byte, d joiner.Disk) []byte {
	if d.State != joiner.DiskData {
		return b
	}
	known, removed := c.Data(d.MemberID)
	b = append(b, '|', flag(removed))
	for _, m := range known {
		now := c.Member(m.ID)
		b = append(b, byte('a'+c.position(m.ID)), flag(now != nil && sameURLs(now.PeerURLs, m.PeerURLs)))
	}
	return b
}

// Key is equal for hosts that will make the same decisions. It does not include the policy.
func (h *Host) Key(c *Cluster) string {
	b := append([]byte(h.Disk.State), byte('a'+c.position(h.Disk.MemberID)), flag(h.Disk.Running), ' ')
	b = append(appendTime(b, h.Watched), h.ProgressUnknown...)
	for _, id := range h.Unreached {
		b = append(b, ' ', byte('a'+c.position(id)))
	}
	return string(c.appendData(b, h.Disk))
}
