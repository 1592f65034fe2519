package etcdapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"syscall"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/joiner"
)

// Survey finds out which cluster runs at each address of these members, at the endpoints of the Config, and
// at the addresses in where. It leaves out this host's own peer URLs, and addresses that refuse
// connections. Unlike Look, it does not decide which answers to trust, and does not go on to ask the listed
// members. Before a restore or a recovery, joiner.Former uses the answers to check whether the old cluster
// still runs.
func (a *API) Survey(ctx context.Context, members []joiner.Member, where Where) (seen []joiner.Sighting) {
	of := a.addrs.surveyAddresses(members, where)
	ask := func(ctx context.Context, c endpoint) *joiner.Sighting { return a.prober.surveyOne(ctx, c, of[c]) }
	for s := range askAll(ctx, slices.Collect(maps.Keys(of)), ask) {
		if s != nil {
			seen = append(seen, *s)
		}
	}
	slices.SortFunc(seen, func(a, b joiner.Sighting) int { return cmp.Compare(a.URL, b.URL) })
	return seen
}

// surveyAddresses returns the addresses to ask, each with the peer URLs of the member to which it belongs. It
// includes plain http URLs even if this host uses TLS, because the worst that a forged answer can do here
// is to make a command refuse to proceed.
func (r *addressRules) surveyAddresses(members []joiner.Member, where Where) map[endpoint][]string {
	of := map[endpoint][]string{}
	peers := parseEndpoints(peerPort, slices.Concat(where.Peers, where.Registered))
	for _, c := range slices.Concat(r.endpoints, parseEndpoints(clientPort, where.Clients), peers) {
		of[c] = nil
	}

	for _, m := range members[:min(len(members), 2*maxMembers)] {
		for _, c := range r.remoteEndpoints([]joiner.Member{m}) {
			of[c] = m.PeerURLs
		}
	}

	for _, c := range parseEndpoints(peerPort, r.ownPeerURLs) {
		delete(of, c)
	}

	return of
}

// surveyOne returns what runs at an address, or nil if no etcd runs there.
func (p *prober) surveyOne(ctx context.Context, c endpoint, peerURLs []string) *joiner.Sighting {
	awaitDial := async(func() error { return p.conns.dialOnce(ctx, c) })
	ans, dialErr := p.ask(ctx, c), awaitDial()
	s := &joiner.Sighting{URL: c.url, For: peerURLs, Cluster: ans.cluster, Members: ans.list}
	var status statusError
	switch {
	case ans.isComplete():
		return s
	case etcdconn.FailedOnLoopback(c.address(), dialErr) && !c.sameHost(parseEndpoints(peerPort, p.addrs.ownPeerURLs)):
		// the refusal came from this host, so it says nothing about the remote one
	case errors.Is(ans.err, syscall.ECONNREFUSED), errors.As(ans.err, &status) && status.code == http.StatusNotFound:
		return nil
	}

	s.Error, s.Denied = ans.err.Error(), denialReason(ans.err)
	s.Unreached = dialErr != nil && s.Denied == "" && ctx.Err() == nil
	return s
}

// Rosters asks each of these client URLs for a member list that a quorum has confirmed. Unlike Look, it
// needs only the permissions of an ordinary application, asks no peer ports, and does not go on to ask the
// listed members. The caller must trust the URLs, because the password may be sent to them. If this host
// uses TLS, plain http URLs are skipped unless they are in Config.Endpoints.
func (a *API) Rosters(ctx context.Context, urls []string) (lists []joiner.MemberList, failures []joiner.Failure) {
	var asked []endpoint
	for _, raw := range urls {
		c, err := parseClientURL(raw, a.addrs.clientScheme)
		allowed := !a.addrs.refusesPlain(c) || slices.Contains(a.addrs.endpoints, c)
		if err == nil && allowed && !slices.Contains(asked, c) {
			asked = append(asked, c)
		}
	}

	a.password.allow(asked)
	for ans := range askAll(ctx, sortedFirstN(asked, maxEndpoints), a.prober.askMemberList) {
		if err := cmp.Or(ans.err, ans.quorumErr); err != nil {
			failures = append(failures, joiner.Failure{URL: ans.url, Error: err.Error(), Denied: denialReason(err)})
			continue
		}
		lists = append(lists, joiner.MemberList{
			URL:      ans.url,
			Cluster:  ans.cluster,
			Member:   ans.member,
			Members:  ans.list,
			Verified: a.addrs.verifies(ans.endpoint),
			Named:    slices.Contains(a.addrs.endpoints, ans.endpoint),
			IP:       a.conns.resolved.ip(ans.url),
		})
	}

	slices.SortFunc(failures, func(a, b joiner.Failure) int { return cmp.Compare(a.URL, b.URL) })
	return lists, failures
}

func (p *prober) askMemberList(ctx context.Context, c endpoint) answer {
	ctx, cancel := p.conns.withProbeTimeout(ctx)
	defer cancel()
	ans := answer{endpoint: c}
	v, _, err := p.versionOf(ctx, c)
	switch {
	case err != nil && !maybeOnlyGRPC(ctx, err):
		ans.err = err
	case v.server.Major == 2:
		return p.askForList(ctx, c)
	default:
		ans.versions = v
		ans.err = p.memberListV3(ctx, &ans)
	}

	return ans
}

func (p *prober) memberListV3(ctx context.Context, ans *answer) error {
	c, err := p.conns.grpc.get(ans.url)
	if err != nil {
		return fmt.Errorf("dial %s: %w", ans.url, err)
	}

	if !hasLinearizableMemberList(ans.server) {
		// This etcd version lists the members without consulting the quorum, so do a linearizable read first.
		// Even a denied read is enough, because etcd consults the quorum before it checks permissions.
		if _, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveryMarkerKey), CountOnly: true}); err != nil && denialReason(err) == "" {
			return fmt.Errorf("ask the quorum: %w", cause(ctx, err))
		}
	}

	l := c.listMembers(ctx)
	if l.err == nil {
		ans.cluster, ans.member = joiner.ID(l.Header.GetClusterId()), joiner.ID(l.Header.GetMemberId())
	}

	ans.list, err = l.membersFrom(ans)
	return err
}
