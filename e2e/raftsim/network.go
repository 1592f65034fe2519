package raftsim

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
)

const (
	lossPercent         = 2  // of the messages are lost
	delayPercent        = 5  // of the messages are delayed by a tick
	slowSnapshotPercent = 90 // of the snapshots are delayed by a tick, or lost
)

func (c *Cluster) send(mail []etcd.Message) { c.inFlight = append(c.inFlight, mail...) }

// deliver delivers the messages in flight in random order, including the messages that are sent in response. It loses
// or delays some of them.
func (c *Cluster) deliver() {
	later := c.delayBuffer[:0]
	for budget := 2000; len(c.inFlight) > 0 && budget > 0; budget-- {
		i := c.random.IntN(len(c.inFlight))
		m := c.inFlight[i]
		c.inFlight[i] = c.inFlight[len(c.inFlight)-1]
		c.inFlight = c.inFlight[:len(c.inFlight)-1]
		switch chance := c.random.IntN(100); {
		case m.Type == etcd.MsgSnap && c.isFrozen(m.From): // the sender continues the transfer once it is thawed
			later = append(later, m)
		case c.reliable:
			c.reportDelivery(&m, c.handOver(&m))
		case chance < lossPercent:
			c.reportDelivery(&m, false)
		case chance < lossPercent+delayPercent, m.Type == etcd.MsgSnap && chance < slowSnapshotPercent:
			later = append(later, m)
		default:
			c.reportDelivery(&m, c.handOver(&m))
		}
	}

	c.inFlight = append(c.inFlight, later...)
	c.delayBuffer = later
}

// isFrozen reports whether a member is frozen.
func (c *Cluster) isFrozen(id uint64) bool {
	s := c.byID(id)
	return s != nil && s.isRunning() && s.frozen
}

// handOver passes a message to its recipient, and reports whether that was possible. A server rejects messages from
// another cluster ID, and from a member that it knows to be removed.
func (c *Cluster) handOver(m *etcd.Message) bool {
	from, to := c.byID(m.From), c.byID(m.To)
	if to == nil || !to.isAnswering() || from == nil || from.cluster != to.cluster || !c.linked(from.url, to.url) {
		return false
	}

	neitherKnowsAddress := !from.knowsAddressOf(to) && !to.knowsAddressOf(from)
	if neitherKnowsAddress {
		return false
	}

	senderKnownAsRemoved := c.removedMembers[m.From] && to.members.IsIDRemoved(types.ID(m.From))
	if senderKnownAsRemoved {
		return false
	}

	if m.Type == etcd.MsgSnap && c.isFirewalled(to.url) { // a snapshot needs a connection of its own
		return false
	}
	defer to.recoverPanic()

	c.checkSameDeployment(from, to)
	to.noteMerge(from)
	_ = to.node.Step(*m)
	to.work()
	return true
}

// isRemoved reports whether a server that this one can reach has applied its removal.
func (s *server) isRemoved() bool { return s.isRemovedAccordingTo(func(*server) bool { return true }) }

// learnsOfRemoval reports whether the server finds out that it has been removed, which makes etcd exit. It can learn
// that only from the members that it lists.
func (s *server) learnsOfRemoval() bool {
	return s.c.removedMembers[s.id] && s.isRemovedAccordingTo(func(o *server) bool { return s.members.Member(types.ID(o.id)) != nil })
}

func (s *server) isRemovedAccordingTo(asks func(*server) bool) bool {
	return slices.ContainsFunc(s.c.servers, func(o *server) bool {
		return o.isAnswering() && s.c.linked(o.url, s.url) && o.members.IsIDRemoved(types.ID(s.id)) && asks(o)
	})
}

// reportDelivery tells the sender whether a message was delivered, as rafthttp does.
func (c *Cluster) reportDelivery(m *etcd.Message, delivered bool) {
	if delivered && m.Type != etcd.MsgSnap {
		return
	}

	from := c.byID(m.From)
	if from == nil || !from.isAnswering() {
		return
	}

	switch {
	case m.Type == etcd.MsgSnap && delivered:
		from.node.ReportSnapshot(m.To, etcd.SnapshotFinish)
	case m.Type == etcd.MsgSnap:
		from.node.ReportSnapshot(m.To, etcd.SnapshotFailure)
	default:
		from.node.ReportUnreachable(m.To)
	}

	from.work()
}

// knowsAddressOf reports whether the server has the current peer URL of another server. It is enough if one of two
// servers knows the other's address, because both use the connection that it opens.
func (s *server) knowsAddressOf(other *server) bool {
	if !other.moved {
		return true
	}
	m := s.listedMember(other.id)
	return m == nil || slices.Contains(m.PeerURLs, other.url)
}

// isolate disconnects a host from the network.
func (c *Cluster) isolate(url string) {
	if !c.isIsolated(url) {
		c.isolated[url] = c.now
	}
}

func (c *Cluster) isIsolated(url string) bool { return !c.isolated[url].IsZero() }

// hasNetworkFault reports whether there is an isolated host, a partition, a broken link or a firewall.
func (c *Cluster) hasNetworkFault() bool {
	return len(c.isolated)+len(c.minoritySide)+len(c.brokenLinks)+len(c.firewalled) > 0
}

// linked reports whether the servers of two hosts can exchange messages. It is enough that one of them can connect to
// the other.
func (c *Cluster) linked(one, other string) bool {
	return !c.hasNetworkFault() || c.hasConnection(one, other) || c.hasConnection(other, one)
}

// routed reports whether packets get from one host to another, and back.
func (c *Cluster) routed(one, other string) bool {
	return !c.isIsolated(one) && !c.isIsolated(other) && c.minoritySide[one] == c.minoritySide[other] && !c.brokenLinks[link{one, other}] && !c.brokenLinks[link{other, one}]
}

func (c *Cluster) isFirewalled(url string) bool { return !c.firewalled[url].IsZero() }

// canConnect reports whether one host can open a new connection to another.
func (c *Cluster) canConnect(from, to string) bool {
	if !c.hasNetworkFault() {
		return true
	}
	passesFirewall := from == to || !c.isFirewalled(to)
	return c.routed(from, to) && passesFirewall
}

// hasConnection reports whether the server of one host has a connection to the server of another. A firewall does not
// break connections that were established before it went up.
func (c *Cluster) hasConnection(from, to string) bool {
	if c.canConnect(from, to) {
		return true
	}
	ranBefore := func(s *server) bool { return s != nil && s.startedAt.Before(c.firewalled[to]) }
	return c.routed(from, to) && ranBefore(c.serverAt(from)) && ranBefore(c.serverAt(to))
}

// connections returns the metric etcd_network_active_peers of a server. A broken link shows immediately, whereas a
// real etcd notices immediately only if its connection is closed or reset.
func (s *server) connections() map[joiner.ID]bool {
	active := map[joiner.ID]bool{}
	for _, m := range s.memberList() {
		if to := s.c.byID(uint64(m.ID)); to != s {
			isUp := to != nil && to.isRunning() && !to.hasTimedOut()
			active[m.ID] = isUp && s.knowsAddressOf(to) && s.c.hasConnection(s.url, to.url)
		}
	}
	return active
}

// isolationNoticeDelay is how long the leader takes to notice that a member receives no packets.
const isolationNoticeDelay = 75 * time.Second

// readTimeout closes the stream of a silent peer. It works since etcd 3.5.37, 3.6.18 and 3.7.5.
const readTimeout = 5 * time.Second

// hasTimedOut reports whether the streams between a server and its peers are closed, because it is frozen or isolated.
func (s *server) hasTimedOut() bool {
	isLongFrozen := s.frozen && s.c.now.Sub(s.frozenAt) >= readTimeout
	isLongIsolated := s.c.isIsolated(s.url) && s.c.now.Sub(s.c.isolated[s.url]) >= readTimeout
	return s.c.hasReadTimeout && (isLongFrozen || isLongIsolated)
}

// reconnect must be called before a fault of the server ends.
func (s *server) reconnect() {
	if s.hasTimedOut() {
		s.reconnectedAt = s.c.now
	}
}

// activeSince returns since when the server has been connected to a member, or the zero time if it is not (rafthttp,
// Transporter). Without the read timeout, a frozen or unreachable member still counts as connected, and only the leader
// sends enough data to notice that a member is isolated.
func (s *server) activeSince(id types.ID) time.Time {
	to := s.c.byID(uint64(id))
	if to == nil || !to.isRunning() {
		return time.Time{}
	}

	noticedCutOff := s.isLeader() && s.c.isIsolated(to.url) && s.c.now.Sub(s.c.isolated[to.url]) >= isolationNoticeDelay
	if noticedCutOff || to.hasTimedOut() || s.hasTimedOut() {
		return time.Time{}
	}
	return slices.MaxFunc([]time.Time{s.startedAt, s.reconnectedAt, to.startedAt, to.reconnectedAt}, time.Time.Compare)
}
