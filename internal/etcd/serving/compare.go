package serving

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/sttts/elastic-etcd/joiner"
)

// inParallel calls f for all items at once, and returns the results in their order.
func inParallel[T any](items []T, f func(T) error) []error {
	results := make([]error, len(items))
	var all sync.WaitGroup
	for i, item := range items {
		all.Go(func() { results[i] = f(item) })
	}
	all.Wait()
	return results
}

// probeAll repeats a request that has timed out, because a busy host is no evidence of a missing endpoint.
func probeAll(ctx context.Context, p Prober, endpoints []Endpoint) []error {
	return inParallel(endpoints, func(e Endpoint) error {
		err := p.Probe(ctx, e.API, e.URL)
		if errors.Is(err, errTimeout) {
			return p.Probe(ctx, e.API, e.URL)
		}
		return err
	})
}

// served returns what a member serves at the URLs that it advertises, and at those where it listens. The v2
// API counts only if it has keys, because it is often on without a client.
func served(ctx context.Context, p Prober, advertised, listeners []string) (all []Endpoint) {
	var candidates []Endpoint
	advertised = dialable(advertised)
	for _, url := range dialable(slices.Concat(advertised, listeners)) {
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

// losses returns the endpoints that answer worse than they did.
func losses(ctx context.Context, p Prober, endpoints []Endpoint) (lost []Loss) {
	for i, err := range probeAll(ctx, p, endpoints) {
		e := endpoints[i]
		asBefore := err == nil || errors.Is(err, errNoV2Keys) || (e.Unverified && errors.Is(err, errCommonName))
		if !asBefore {
			lost = append(lost, Loss{e, err.Error()})
		}
	}
	return lost
}

// maxMembers bounds the requests, because a list of members may be forged.
const maxMembers = 16

// DeadGateways returns why the JSON gateway of a member does not work, by its ID. A sound member costs one
// request.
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

// whyGatewayIsDead blames the gateway only at a port that answers other HTTP requests of this host. Otherwise
// the cause may be a firewall, this host's certificate, or a separate port for HTTP.
func whyGatewayIsDead(ctx context.Context, p Prober, m joiner.Member) (cause error) {
	if !m.Health.QuorumConfirmed {
		return nil
	}
	for _, url := range dialable(m.ClientURLs) {
		if joiner.Loopback(url) && !slices.ContainsFunc(m.PeerURLs, joiner.Loopback) {
			continue // it leads to this host, whichever member advertises it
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
