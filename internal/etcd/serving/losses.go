package serving

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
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

// Listeners returns the URLs at which an etcd with these settings listens for clients.
func Listeners(etcd etcdconf.Config) []string {
	return slices.Concat(urlsOf(etcd, "listen-client-urls"), urlsOf(etcd, "listen-client-http-urls"))
}

func urlsOf(etcd etcdconf.Config, flag string) []string {
	return dialableURLs(strings.Split(etcd.Get(flag), ","))
}

// predictLosses returns the endpoints that a start with these settings is certain to lose.
func predictLosses(served []Endpoint, next etcdconf.Config) (lost []Loss) {
	// A script between the unit and etcd may change any setting, and then nothing is certain. Even without one, etcd may
	// get settings that next does not list. So a prediction from the absence of a flag needs next.IsComplete as well.
	if !next.IsFullyAnalyzed() {
		return nil
	}

	for _, e := range served {
		why := ""
		switch e.API {
		case Gateway:
			why = whyNoGateway(e, next)
		case V2:
			why = whyNoV2(next)
		}
		if why != "" {
			lost = append(lost, Loss{e, why})
		}
	}

	return lost
}

func isOff(etcd etcdconf.Config, flag string) bool {
	on, err := strconv.ParseBool(etcd.Get(flag))
	return err == nil && !on
}

func whyNoGateway(e Endpoint, next etcdconf.Config) string {
	const flag = "enable-grpc-gateway"
	is34 := next.Release.Known() && next.Release.Minor == 4
	certificate, _ := next.Lookup("cert-file") // if the certificate is from the secret, elastic-etcd enables the gateway in the file
	switch {
	case isOff(next, flag):
		return flag + " is off"
	case is34 && next.File != "" && next.Get(flag) == "" && certificate.From != etcdconf.Derived:
		return "etcd 3.4 with a configuration file needs " + flag + ": true"
	case e.Unverified: // the gateway may be broken already
		return ""
	}
	return whyCannotDialItself(next)
}

func whyNoV2(next etcdconf.Config) string {
	if isOff(next, "enable-v2") {
		return "enable-v2 is off"
	}
	return ""
}

// whyCannotDialItself detects a certificate that is valid only for servers. The gateway connects to its own member as
// a gRPC client, and presents that certificate.
func whyCannotDialItself(next etcdconf.Config) string {
	listeners := urlsOf(next, "listen-client-urls")
	onlyTLS := len(listeners) > 0 && !slices.ContainsFunc(listeners, func(url string) bool { return strings.HasPrefix(url, "http:") })
	if !onlyTLS || next.Get("trusted-ca-file") == "" || next.Get("client-cert-file") != "" || !next.IsComplete() {
		return ""
	}

	text, _ := boundedfile.Read(next.OnHost("cert-file")) // the check of the next start reports a file that cannot be read
	block, _ := pem.Decode(text)
	if block == nil {
		return ""
	}

	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil || len(cert.ExtKeyUsage) == 0 {
		return ""
	}

	if slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageClientAuth) || slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageAny) {
		return ""
	}

	return "it connects to its own member with " + next.Get("cert-file") + ", which lacks the extended key usage clientAuth"
}
