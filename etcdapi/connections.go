package etcdapi

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// connections has the Connections of each member whose /metrics could be read.
type connections map[joiner.ID]map[joiner.ID]bool

// readConnections asks all members which others their etcd is connected to. Only commands that may let
// a voter go need to know, and their Looks are thorough.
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

// connectionsOf returns nil for an etcd that has never been connected to any member, or is too old to
// report it. Otherwise a member that is missing in its metrics has never been connected.
func connectionsOf(by joiner.ID, peers map[joiner.ID]PeerVitals, members []joiner.Member) map[joiner.ID]bool {
	connected, reports := map[joiner.ID]bool{}, false
	for _, m := range members {
		if p := peers[m.ID]; m.ID != by {
			connected[m.ID] = p.Connected
			reports = reports || p.Connected || p.Disconnects > 0
		}
	}
	if !reports {
		return nil
	}
	return connected
}

// addConnections adds what the members report, and what this host's own attempts to connect show.
// Those count only if a member runs here, because any other host may be on another network.
//
// etcd has one flag for both directions of a connection. On a closed member, the flag stays off after
// the inbound direction has failed, although the outbound one works. So a connection that this host
// has just made overrules the report of its own member.
func (l *probe) addConnections(c *joiner.Cluster, reported connections) {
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
		if own != nil && slices.ContainsFunc(answers, func(ans answer) bool { return l.by(ans, c.ID, *m) }) {
			own[m.ID] = true
		}
	}
}

// peerAnswers returns the results of the requests to the peer URLs of a member.
func (l *probe) peerAnswers(m joiner.Member) []answer {
	ports := parseEndpoints(peerPort, m.PeerURLs)
	return slices.DeleteFunc(slices.Clone(l.answers), func(ans answer) bool { return !slices.Contains(ports, ans.endpoint) })
}

// foundPortClosed reports whether the connection was rejected or dropped. A name that this host
// cannot resolve says nothing about the port.
func (ans answer) foundPortClosed() bool {
	return errors.As(ans.err, new(unconnected)) && !errors.As(ans.err, new(*net.DNSError))
}
