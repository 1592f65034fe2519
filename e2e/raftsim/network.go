package raftsim

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
)

const (
	lossPercent  = 2
	delayPercent = 5  // of the messages come a tick later
	slowPercent  = 90 // of the snapshots do
)

func (c *Cluster) send(mail []etcd.Message) { c.mail = append(c.mail, mail...) }

// deliver delivers the messages in a random order, and those that follow from them.
func (c *Cluster) deliver() {
	later := c.late[:0]
	for budget := 2000; len(c.mail) > 0 && budget > 0; budget-- {
		i := c.random.IntN(len(c.mail))
		m := c.mail[i]
		c.mail[i] = c.mail[len(c.mail)-1]
		c.mail = c.mail[:len(c.mail)-1]
		switch chance := c.random.IntN(100); {
		case m.Type == etcd.MsgSnap && c.hangs(m.From): // it goes on with that later
			later = append(later, m)
		case c.reliable:
			c.arrived(&m, c.handOver(&m))
		case chance < lossPercent:
			c.arrived(&m, false)
		case chance < lossPercent+delayPercent, m.Type == etcd.MsgSnap && chance < slowPercent:
			later = append(later, m)
		default:
			c.arrived(&m, c.handOver(&m))
		}
	}
	c.mail, c.late = append(c.mail, later...), later
}

// hangs reports whether a member is frozen.
func (c *Cluster) hangs(id uint64) bool {
	s := c.byID(id)
	return s != nil && s.runs() && s.frozen
}

// handOver gives a message to its server, if it can be reached. A server takes none of a member
// whose removal it knows.
func (c *Cluster) handOver(m *etcd.Message) bool {
	from, to := c.byID(m.From), c.byID(m.To)
	if to == nil || !to.answers() || from == nil || from.cluster != to.cluster || !c.linked(from.url, to.url) || !from.finds(to) && !to.finds(from) || c.gone[m.From] && to.members.IsIDRemoved(types.ID(m.From)) {
		return false
	}
	if m.Type == etcd.MsgSnap && c.isClosed(to.url) { // a snapshot needs a connection of its own
		return false
	}
	defer to.crash()
	_ = to.node.Step(*m)
	to.work()
	return true
}

// removed reports whether another member has removed the one of the server.
func (s *server) removed() bool { return s.removedBy(func(*server) bool { return true }) }

// told reports whether the server learns that. It asks those that it lists, and etcd then ends.
func (s *server) told() bool {
	return s.c.gone[s.id] && s.removedBy(func(o *server) bool { return s.members.Member(types.ID(o.id)) != nil })
}

func (s *server) removedBy(some func(*server) bool) bool {
	return slices.ContainsFunc(s.c.servers, func(o *server) bool {
		return o.answers() && s.c.linked(o.url, s.url) && o.members.IsIDRemoved(types.ID(s.id)) && some(o)
	})
}

// arrived tells the sender what became of a message, as rafthttp does.
func (c *Cluster) arrived(m *etcd.Message, there bool) {
	if there && m.Type != etcd.MsgSnap {
		return
	}
	from := c.byID(m.From)
	if from == nil || !from.answers() {
		return
	}
	switch {
	case m.Type == etcd.MsgSnap && there:
		from.node.ReportSnapshot(m.To, etcd.SnapshotFinish)
	case m.Type == etcd.MsgSnap:
		from.node.ReportSnapshot(m.To, etcd.SnapshotFailure)
	default:
		from.node.ReportUnreachable(m.To)
	}
	from.work()
}

// finds reports whether a server lists another one where it is. One of the two must: it connects,
// and both use the connection.
func (s *server) finds(other *server) bool {
	if !other.moved {
		return true
	}
	m := s.listedAs(other.id)
	return m == nil || slices.Contains(m.PeerURLs, other.url)
}

// cutOff takes the whole network from a host.
func (c *Cluster) cutOff(url string) {
	if !c.isCut(url) {
		c.cut[url] = c.now
	}
}

func (c *Cluster) isCut(url string) bool { return !c.cut[url].IsZero() }

// parted reports whether any two hosts do not reach each other.
func (c *Cluster) parted() bool { return len(c.cut)+len(c.far)+len(c.broken)+len(c.closed) > 0 }

// linked reports whether the servers of two hosts can exchange messages. One of them must be able to connect.
func (c *Cluster) linked(one, other string) bool {
	return !c.parted() || c.connects(one, other) || c.connects(other, one)
}

// routed reports whether packets get from one host to another, and back.
func (c *Cluster) routed(one, other string) bool {
	return !c.isCut(one) && !c.isCut(other) && c.far[one] == c.far[other] && !c.broken[link{one, other}] && !c.broken[link{other, one}]
}

func (c *Cluster) isClosed(url string) bool { return !c.closed[url].IsZero() }

// accepts reports whether a new connection gets from one host to another.
func (c *Cluster) accepts(from, to string) bool {
	return !c.parted() || (c.routed(from, to) && (from == to || !c.isClosed(to)))
}

// connects reports whether the server of one host has a connection to that of another. A firewall
// keeps those that are older than itself.
func (c *Cluster) connects(from, to string) bool {
	if c.accepts(from, to) {
		return true
	}
	ranBefore := func(s *server) bool { return s != nil && s.since.Before(c.closed[to]) }
	return c.routed(from, to) && ranBefore(c.at(from)) && ranBefore(c.at(to))
}

// connections returns what etcd_network_active_peers says on a server. It shows a broken link at once,
// which a real etcd does only if its connection is closed or reset.
func (s *server) connections() map[joiner.ID]bool {
	active := map[joiner.ID]bool{}
	for _, m := range s.list() {
		if to := s.c.byID(uint64(m.ID)); to != s {
			active[m.ID] = to != nil && to.runs() && s.finds(to) && s.c.connects(s.url, to.url)
		}
	}
	return active
}

// cutNoticed is how long the leader takes to notice that a member gets no packets.
const cutNoticed = 75 * time.Second

// activeSince returns since when a server has a connection to another one, zero for none
// (rafthttp, Transporter). A frozen or unreachable one still counts. Only the leader sends
// enough to notice a cut.
func (s *server) activeSince(id types.ID) time.Time {
	to := s.c.byID(uint64(id))
	if to == nil || !to.runs() || s.leads() && s.c.isCut(to.url) && s.c.now.Sub(s.c.cut[to.url]) >= cutNoticed {
		return time.Time{}
	}
	if to.since.After(s.since) {
		return to.since
	}
	return s.since
}
