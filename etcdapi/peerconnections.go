package etcdapi

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// connections has, for each member whose /metrics could be read, the peers that it is connected to. See
// joiner.Member.Connections.
type connections map[joiner.ID]map[joiner.ID]bool

// readConnections asks each member which peers it is connected to. It does so only in a thorough Look,
// because only the commands that may stop or remove a voter need this, and they all set Config.Thorough.
func (a *API) readConnections(ctx context.Context, members []joiner.Member) connections {
	if !a.thorough || len(members) < 2 {
		return nil
	}
	type report struct {
		by    joiner.ID
		peers map[joiner.ID]PeerVitals
	}
	all := connections{}
	for r := range askAll(ctx, members, func(ctx context.Context, m joiner.Member) report {
		v, _ := a.Vitals(ctx, m) // without an answer, the connections are unknown
		return report{m.ID, v.Peers}
	}) {
		all[r.by] = connectionsOf(r.by, r.peers, members)
	}
	return all
}

// connectionsOf returns which members are connected to the member reporter, according to its metrics. It
// returns nil if that etcd has never been connected to any member, or is too old to report connections.
// Otherwise, a member that is missing from its metrics has never been connected.
func connectionsOf(reporter joiner.ID, peers map[joiner.ID]PeerVitals, members []joiner.Member) map[joiner.ID]bool {
	connected, everConnected := map[joiner.ID]bool{}, false
	for _, m := range members {
		if p := peers[m.ID]; m.ID != reporter {
			connected[m.ID] = p.Connected
			everConnected = everConnected || p.Connected || p.Disconnects > 0
		}
	}
	if !everConnected {
		return nil
	}
	return connected
}

// addConnections adds to each member the connections that it reports, and whether this host could connect
// to its peer port. The result for the peer port is used only if a member runs on this host. A host without
// a member may be on a different network, from which peer ports are not meant to be reachable.
//
// etcd has a single flag for both directions of a connection. If a member's peer port is blocked, the flag
// stays off after the inbound direction has failed, although the outbound direction works. So if this host
// has just connected to a peer, that peer counts as connected, whatever the member on this host reports.
func (l *lookState) addConnections(c *joiner.Cluster, reported connections) {
	_, listed := memberOf(c.Members, l.where.Self)
	runsHere := listed && l.where.Running && l.where.Data == c.ID
	own := reported[l.where.Self]
	for i := range c.Members {
		m := &c.Members[i]
		m.Connections = reported[m.ID]
		if reported == nil || !runsHere || m.ID == l.where.Self {
			continue
		}
		answers := l.peerAnswers(*m)
		m.Health.PeerPortClosed = len(answers) > 0 && !slices.ContainsFunc(answers, func(ans answer) bool { return !ans.foundPortClosed() })
		if own != nil && slices.ContainsFunc(answers, func(ans answer) bool { return l.isFrom(ans, c.ID, *m) }) {
			own[m.ID] = true
		}
	}
}

// peerAnswers returns the results of the requests to the peer URLs of a member.
func (l *lookState) peerAnswers(m joiner.Member) []answer {
	ports := parseEndpoints(peerPort, m.PeerURLs)
	return slices.DeleteFunc(slices.Clone(l.answers), func(ans answer) bool { return !slices.Contains(ports, ans.endpoint) })
}

// foundPortClosed reports whether the connection attempt was rejected or dropped. A DNS failure is
// excluded, because it says nothing about the port.
func (ans answer) foundPortClosed() bool {
	return errors.As(ans.err, new(connectError)) && !errors.As(ans.err, new(*net.DNSError))
}
