package etcdapi

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/joiner"
)

// Survey finds out which cluster runs at each address of these members, at the endpoints of the Config, and
// at the addresses in where. It leaves out this host's own peer URLs, and addresses that refuse
// connections. Unlike Look, it does not decide which answers to trust, and does not go on to ask the listed
// members. joiner.Former evaluates the answers.
func (a *API) Survey(ctx context.Context, members []joiner.Member, where Where) (seen []joiner.Sighting) {
	of := a.surveyed(members, where)
	ask := func(ctx context.Context, c endpoint) *joiner.Sighting { return a.surveyOne(ctx, c, of[c]) }
	for s := range askAll(ctx, slices.Collect(maps.Keys(of)), ask) {
		if s != nil {
			seen = append(seen, *s)
		}
	}
	slices.SortFunc(seen, func(a, b joiner.Sighting) int { return cmp.Compare(a.URL, b.URL) })
	return seen
}

// surveyed returns the addresses to ask, each with the peer URLs of the member to which it belongs. It
// includes plain http URLs even if this host uses TLS, because the worst that a forged answer can do here
// is to stop a command.
func (a *API) surveyed(members []joiner.Member, where Where) map[endpoint][]string {
	of := map[endpoint][]string{}
	for _, c := range slices.Concat(a.endpoints, parseEndpoints(clientPort, where.Clients), parseEndpoints(peerPort, slices.Concat(where.Peers, where.Registered))) {
		of[c] = nil
	}
	for _, m := range members[:min(len(members), 2*maxMembers)] {
		for _, c := range a.remoteEndpoints([]joiner.Member{m}) {
			of[c] = m.PeerURLs
		}
	}
	for _, c := range parseEndpoints(peerPort, a.own) {
		delete(of, c)
	}
	return of
}

// surveyOne returns what runs at an address, or nil if no etcd runs there.
func (a *API) surveyOne(ctx context.Context, c endpoint, peerURLs []string) *joiner.Sighting {
	dialed := async(func() error { return a.dialOnce(ctx, c.url) })
	ans, unreached := a.ask(ctx, c), dialed()
	s := &joiner.Sighting{URL: c.url, For: peerURLs, Cluster: ans.cluster, Members: ans.list}
	var status statusError
	switch {
	case ans.complete():
		return s
	case etcdconn.FailedOnLoopback(c.address(), unreached) && !c.sameHost(parseEndpoints(peerPort, a.own)): // the refusal came from this host, so it says nothing about the remote one
	case errors.Is(ans.err, syscall.ECONNREFUSED), errors.As(ans.err, &status) && status.code == http.StatusNotFound:
		return nil
	}
	s.Error, s.Denied = ans.err.Error(), deniedBy(ans.err)
	s.Unreached = unreached != nil && s.Denied == "" && ctx.Err() == nil
	return s
}

// listens reports whether a port accepts connections.
func (a *API) listens(ctx context.Context, at string) bool { return a.dialOnce(ctx, at) == nil }

func (a *API) dialOnce(ctx context.Context, at string) error {
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	u, err := url.Parse(at)
	if err != nil {
		return err
	}
	conn, err := a.resolved.dial(ctx, u.Host)
	if err == nil {
		conn.Close()
	}
	return err
}

// ServedElsewhere returns the address of one of these members that still serves the cluster, independently
// of a recovery from the chosen member. It returns "" if there is none. It returns an error if a server
// runs at one of the addresses but does not say which cluster it serves.
//
// Deprecated: use Survey and joiner.Former.
func (a *API) ServedElsewhere(ctx context.Context, cluster, chosen joiner.ID, members []joiner.Member) (at string, err error) {
	former := joiner.Former{Cluster: cluster, Members: idsOf(members), Survivor: chosen}
	s, found := former.MayRun(a.Survey(ctx, members, Where{}))
	if found && s.Cluster == 0 {
		text, _ := s.Doubt()
		return "", errors.New(text)
	}
	return s.URL, nil
}
