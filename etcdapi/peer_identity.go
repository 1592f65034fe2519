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

// A peer port does not identify its member. If a host name or address moves, the
// address of a dead member may lead to another member. That member would then keep the
// dead one alive. But a peer port rejects a stream for another member. This is tested
// if the log of a member does not follow.

// refusal is the answer of etcd 2.3 to 3.7 to a stream for another member.
const refusal = "to field mismatch"

// identify finds peer ports at which another member answers than the list says.
func (l *probe) identify() {
	var asking sync.WaitGroup
	refusing := make([]joiner.ID, len(l.answers))
	for i, ans := range l.answers {
		if m, doubtful := l.doubtful(ans); doubtful {
			asking.Go(func() { refusing[i] = l.api.ifRefused(l.ctx, ans, m) })
		}
	}
	asking.Wait()
	for i, id := range refusing {
		l.answers[i].notOf = id
	}
}

// doubtful returns the member at the address of an answer, if its log does not follow
// and no client port identifies it. Each test causes a warning in the log of that etcd.
func (l *probe) doubtful(ans answer) (joiner.Member, bool) {
	e, known := l.evidenceOn(ans.cluster)
	if ans.port != peerPort || !known || e.err != nil {
		return joiner.Member{}, false
	}
	for _, m := range l.beliefs[ans.cluster].Members {
		if l.by(ans, ans.cluster, m) && !e.following(m.ID) && !l.identifiesAs(ans.cluster, m) {
			return m, true
		}
	}
	return joiner.Member{}, false
}

// identifiesAs reports whether a client port identified itself as this member.
func (l *probe) identifiesAs(cluster joiner.ID, m joiner.Member) bool {
	for _, ans := range l.answers {
		if ans.port == clientPort && l.by(ans, cluster, m) {
			return true
		}
	}
	return false
}

// ifRefused returns the member's ID if the peer port rejects streams for it. It returns
// 0 if not, or if that is not known.
//
// The request names the member itself as the sender. So no etcd opens the stream: the
// member itself does not know such a peer, and any other rejects the receiver.
func (a *API) ifRefused(ctx context.Context, ans answer, m joiner.Member) joiner.ID {
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, ans.url+"/raft/stream/message/"+m.ID.String(), nil)
	if err != nil || ans.full == "" {
		return 0
	}
	req.Header.Set(clusterHeader, ans.cluster.String())
	req.Header.Set("X-Raft-To", m.ID.String())
	req.Header.Set("X-Server-Version", ans.full) // etcd rejects older versions before it checks the receiver
	res, err := a.peer.Do(req)
	if err != nil {
		return 0
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, int64(len(refusal))+1))
	if err != nil || res.StatusCode != http.StatusPreconditionFailed || strings.TrimSpace(string(body)) != refusal {
		return 0
	}
	return m.ID
}

// runsElsewhere returns a listed peer URL at which m runs on another host than at its new ones,
// or "". An address that the last Look found silent is not asked.
func (a *API) runsElsewhere(ctx context.Context, cluster joiner.ID, m joiner.Member, peerURLs []string) string {
	old := slices.DeleteFunc(parseEndpoints(peerPort, m.PeerURLs), func(c endpoint) bool {
		return c.sameHost(parseEndpoints(peerPort, peerURLs)) || a.refusesPlain(c) || a.silence(c) != nil
	})
	runs := func(ctx context.Context, c endpoint) string {
		ans := a.ask(ctx, c)
		if ans.cluster != cluster || a.leadsBack(ctx, c) || a.ifRefused(ctx, ans, m) != 0 {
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

// leadsBack reports whether an address is one of this host, which may have several. A connection
// to it has the same address at both ends.
func (a *API) leadsBack(ctx context.Context, c endpoint) bool {
	ctx, cancel := a.bounded(ctx)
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
