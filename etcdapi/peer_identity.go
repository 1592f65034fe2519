package etcdapi

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/joiner"
)

// A peer port does not say which member it belongs to. If a host name or an IP address is reassigned, the
// address of a dead member may lead to another member, whose answers would make the dead one look alive.
// But a peer port rejects a raft stream that is addressed to another member. This file uses that to check
// who answers at the address of a member that is not replicating the log.

// wrongReceiver is the response of etcd 2.3 to 3.7 to a raft stream that is addressed to another member.
const wrongReceiver = "to field mismatch"

// identifyPeerPorts finds the peer ports at which a member other than the listed one answers.
func (l *lookState) identifyPeerPorts() {
	var asking sync.WaitGroup
	refusing := make([]joiner.ID, len(l.answers))
	for i, ans := range l.answers {
		if m, doubtful := l.memberToIdentify(ans); doubtful {
			asking.Go(func() { refusing[i] = l.api.idIfStreamRejected(l.ctx, ans, m) })
		}
	}
	asking.Wait()
	for i, id := range refusing {
		l.answers[i].displacedMember = id
	}
}

// memberToIdentify returns the member that is listed at the address of an answer, if that member is not
// caught up and no client port has identified it. Other members are not tested, because each test causes a
// warning in etcd's log.
func (l *lookState) memberToIdentify(ans answer) (joiner.Member, bool) {
	e, known := l.evidenceOn(ans.cluster)
	if ans.port != peerPort || !known || e.err != nil {
		return joiner.Member{}, false
	}
	for _, m := range l.acceptedLists[ans.cluster].Members {
		if l.isFrom(ans, ans.cluster, m) && !e.caughtUp(m.ID) && !l.identifiesAs(ans.cluster, m) {
			return m, true
		}
	}
	return joiner.Member{}, false
}

// identifiesAs reports whether a client port identified itself as this member.
func (l *lookState) identifiesAs(cluster joiner.ID, m joiner.Member) bool {
	for _, ans := range l.answers {
		if ans.port == clientPort && l.isFrom(ans, cluster, m) {
			return true
		}
	}
	return false
}

// idIfStreamRejected returns the member's ID if the peer port rejects raft streams that are addressed to
// that member, which proves that a different member answers there. Otherwise, or if the test fails, it
// returns 0.
//
// The request names the member as both sender and receiver, so no etcd actually opens the stream. The
// member itself has no peer with that ID, and any other member rejects the receiver.
func (a *API) idIfStreamRejected(ctx context.Context, ans answer, m joiner.Member) joiner.ID {
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, ans.url+"/raft/stream/message/"+m.ID.String(), nil)
	if err != nil || ans.serverText == "" {
		return 0
	}
	req.Header.Set(clusterHeader, ans.cluster.String())
	req.Header.Set("X-Raft-To", m.ID.String())
	req.Header.Set("X-Server-Version", ans.serverText) // etcd rejects older versions before it checks the receiver
	res, err := a.peer.Do(req)
	if err != nil {
		return 0
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, int64(len(wrongReceiver))+1))
	if err != nil || res.StatusCode != http.StatusPreconditionFailed || strings.TrimSpace(string(body)) != wrongReceiver {
		return 0
	}
	return m.ID
}

// runsElsewhere checks whether m still runs at one of its listed peer URLs, on a different host than its
// new peerURLs. It returns that URL, or "". It skips addresses that timed out in the last Look.
func (a *API) runsElsewhere(ctx context.Context, cluster joiner.ID, m joiner.Member, peerURLs []string) string {
	old := slices.DeleteFunc(parseEndpoints(peerPort, m.PeerURLs), func(c endpoint) bool {
		return c.sameHost(parseEndpoints(peerPort, peerURLs)) || a.refusesPlain(c) || a.timeoutOf(c) != nil
	})
	runs := func(ctx context.Context, c endpoint) string {
		ans := a.ask(ctx, c)
		if ans.cluster != cluster || a.isLocalAddress(ctx, c) || a.idIfStreamRejected(ctx, ans, m) != 0 {
			return ""
		}
		return c.url
	}
	for at := range askAll(ctx, old, runs) {
		if at != "" {
			return at
		}
	}
	return ""
}

// isLocalAddress reports whether an address belongs to this host, which may have several. A connection to a
// local address has the same IP address at both ends.
func (a *API) isLocalAddress(ctx context.Context, c endpoint) bool {
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	u, err := url.Parse(c.url)
	if err != nil {
		return false
	}
	conn, err := a.resolved.dial(ctx, u.Host)
	if err != nil {
		return false
	}
	defer conn.Close()
	from, _, _ := net.SplitHostPort(conn.LocalAddr().String())
	to, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	return from == to
}
