package etcdapi

import (
	"context"
	"crypto/rand"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// Locate returns an address of m at which that very member of the cluster is running, or "". It needs no quorum.
//
// It relies only on answers that no proxy can have cached: the status on a client port, and the response to a raft
// stream on a peer port. If this host uses TLS, it asks no port that would not prove who answers.
func (a *API) Locate(ctx context.Context, cluster joiner.ID, m joiner.Member) (url string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	ports := endpointsOf(m)
	if len(m.ClientURLs) == 0 { // a firewall may admit only members to the peer port
		for _, peer := range parseEndpoints(peerPort, m.PeerURLs) {
			ports = append(ports, a.addrs.guessClient(peer))
		}
	}

	urlIfRunning := func(ctx context.Context, c endpoint) string {
		if a.addrs.refusesPlain(c) || !a.prober.runsAt(ctx, c, cluster, m.ID) {
			return ""
		}
		return c.url
	}
	for url := range askAll(ctx, ports, urlIfRunning) {
		if url != "" {
			return url
		}
	}

	return ""
}

func (p *prober) runsAt(ctx context.Context, c endpoint, cluster, member joiner.ID) bool {
	ans := p.askForList(ctx, c)
	switch {
	case ans.cluster != cluster:
		return false
	case c.port == clientPort:
		return ans.api == "v3" && ans.member == member
	}
	return hasMember(ans.list, member) && p.requestStream(ctx, ans, member) == isReceiver
}

// ListensAt reports whether one of these addresses, each a HOST:PORT, leads to the peer port of m. TLS verifies the
// names in the peer URLs of m, because its certificate need not have the address at which it listens.
func (a *API) ListensAt(ctx context.Context, cluster joiner.ID, m joiner.Member, addresses []string) bool {
	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()

	leadsToMember := func(ctx context.Context, address string) bool {
		client := redirected(a.conns.peer, address)
		return slices.ContainsFunc(parseEndpoints(peerPort, m.PeerURLs), func(c endpoint) bool {
			ans := answer{endpoint: c, cluster: cluster,
				serverText: anyNewerVersion}
			return requestStream(ctx, client, ans, m.ID) == isReceiver
		})
	}
	for isFound := range askAll(ctx, addresses, leadsToMember) {
		if isFound {
			return true
		}
	}

	return false
}

// anyNewerVersion passes etcd's check of a peer's version, which has no upper limit.
const anyNewerVersion = "99.0.0"

// redirected returns a copy of a client that connects to one address, whatever the URL says.
func redirected(client *http.Client, address string) *http.Client {
	transport := client.Transport.(*http.Transport).Clone()
	transport.DisableKeepAlives = true
	transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return &http.Client{Transport: transport, CheckRedirect: client.CheckRedirect}
}

// streamResponse is how etcd 2.3 to 3.7 reject a raft stream whose sender and receiver are the same member.
type streamResponse struct {
	status int
	text   string
}

var (
	isReceiver    = streamResponse{http.StatusNotFound, "error sender not found"} // a member is not its own peer
	isOtherMember = streamResponse{http.StatusPreconditionFailed, "to field mismatch"}
)

// requestStream finds out whether a member is behind the peer port that gave an answer. No etcd opens the requested
// stream. It returns the zero value if the request fails.
func (p *prober) requestStream(ctx context.Context, ans answer, member joiner.ID) streamResponse {
	ctx, cancel := p.conns.withProbeTimeout(ctx)
	defer cancel()
	return requestStream(ctx, p.conns.peer, ans, member)
}

func requestStream(ctx context.Context, client *http.Client, ans answer, member joiner.ID) streamResponse {
	uncachedURL := ans.url + "/raft/stream/message/" + member.String() + "?nonce=" + rand.Text()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, uncachedURL, nil)
	if err != nil || ans.serverText == "" {
		return streamResponse{}
	}

	req.Header.Set("Cache-Control", "no-store")
	req.Header.Set(clusterHeader, ans.cluster.String())
	req.Header.Set("X-Raft-To", member.String())
	req.Header.Set("X-Server-Version", ans.serverText) // etcd rejects older versions before it checks the receiver
	res, err := client.Do(req)
	if err != nil {
		return streamResponse{}
	}
	defer res.Body.Close()

	const maxText = 64
	body, err := io.ReadAll(io.LimitReader(res.Body, maxText))
	if err != nil {
		return streamResponse{}
	}

	return streamResponse{res.StatusCode, strings.TrimSpace(string(body))}
}
