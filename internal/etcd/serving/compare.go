package serving

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/sttts/elastic-etcd/joiner"
)

// inParallel calls f for all items concurrently, and returns the results in the order of the items.
func inParallel[T any](items []T, f func(T) error) []error {
	results := make([]error, len(items))
	var all sync.WaitGroup
	for i, item := range items {
		all.Go(func() { results[i] = f(item) })
	}
	all.Wait()
	return results
}

// probeAll probes the endpoints in parallel. It retries a request once if it times out, because the host may only be
// busy.
func probeAll(ctx context.Context, p Prober, endpoints []Endpoint) []error {
	return inParallel(endpoints, func(e Endpoint) error {
		err := p.Probe(ctx, e.API, e.URL)
		if errors.Is(err, errTimeout) {
			return p.Probe(ctx, e.API, e.URL)
		}
		return err
	})
}

// probeServed returns the endpoints that a member serves, at its advertised URLs and at its listen URLs. The v2 API is
// included only if it has keys, because it is often enabled although no client uses it.
func probeServed(ctx context.Context, p Prober, advertised, listeners []string) (all []Endpoint) {
	var candidates []Endpoint
	advertised = dialableURLs(advertised)
	for _, url := range dialableURLs(slices.Concat(advertised, listeners)) {
		for _, api := range []API{GRPC, Gateway, V2} {
			candidates = append(candidates, Endpoint{API: api, URL: url, Advertised: slices.Contains(advertised, url)})
		}
	}
	for i, err := range probeAll(ctx, p, candidates) {
		e := candidates[i]
		e.Unverified = errors.Is(err, errCommonName)
		if err == nil || e.Unverified {
			all = append(all, e)
		}
	}
	return all
}

// probeLosses probes the endpoints, and returns those that do not work as they did before.
func probeLosses(ctx context.Context, p Prober, endpoints []Endpoint) (lost []Loss) {
	for i, err := range probeAll(ctx, p, endpoints) {
		e := endpoints[i]
		stillUnverified := e.Unverified && errors.Is(err, errCommonName)
		asBefore := err == nil || errors.Is(err, errNoV2Keys) || stillUnverified
		if !asBefore {
			lost = append(lost, Loss{e, err.Error()})
		}
	}
	return lost
}

// maxMembers bounds the number of requests, because a member list may be forged.
const maxMembers = 16

// DeadGateways returns the members whose JSON gateway does not work, with the reason for each. It makes one request
// for a member whose gateway works.
func DeadGateways(ctx context.Context, p Prober, members []joiner.Member) map[joiner.ID]string {
	members = members[:min(len(members), maxMembers)]
	dead := map[joiner.ID]string{}
	for i, err := range inParallel(members, func(m joiner.Member) error { return whyGatewayIsDead(ctx, p, m) }) {
		if err != nil {
			dead[members[i].ID] = err.Error()
		}
	}
	return dead
}

// whyGatewayIsDead returns an error only if the gateway fails on a port that answers other HTTP requests from this
// host. On any other port, the cause could be a firewall, this host's certificate, or a separate port for HTTP.
func whyGatewayIsDead(ctx context.Context, p Prober, m joiner.Member) (cause error) {
	if !m.Health.QuorumConfirmed {
		return nil
	}
	for _, url := range dialableURLs(m.ClientURLs) {
		if joiner.Loopback(url) && !slices.ContainsFunc(m.PeerURLs, joiner.Loopback) {
			continue // a loopback URL would reach this host, and not the member that advertises it
		}
		err := p.Probe(ctx, Gateway, url)
		if err == nil || errors.Is(err, errCommonName) {
			return nil
		}
		if cause == nil && p.Probe(ctx, plainHTTP, url) == nil {
			cause = err
		}
	}
	return cause
}
