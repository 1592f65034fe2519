package host

import (
	"context"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/joiner"
)

// Survey finds out whether members of a lost cluster still run. It probes the addresses of the
// given members, and those that the sources in o supply.
func (h *Host) Survey(ctx context.Context, members []joiner.Member, o joiner.Observation) []joiner.Sighting {
	seen, claims := h.scanner.surveyWithClaims(ctx, members, o)
	return slices.DeleteFunc(seen, func(s joiner.Sighting) bool { return claims[s.URL] == peerport.Yielding })
}

// OmitUnreachedWarning keeps Survey from warning of the members that it cannot reach, because the caller does that.
func (h *Host) OmitUnreachedWarning() { h.omitsUnreached = true }

// surveyAll is like Survey, but includes the hosts that are only waiting to bootstrap.
func (sc *Scanner) surveyAll(ctx context.Context, members []joiner.Member, o joiner.Observation) []joiner.Sighting {
	seen := sc.api.Probes.Survey(ctx, members, Where(o.Discovery, o.Hints, sc.count))
	if warning := joiner.Unreached(seen); warning != "" && !sc.host.omitsUnreached {
		sc.host.WarnOnce("unreached members", warning)
	}
	return seen
}

// surveyBeforeRestore is like Survey, but also drops the hosts that are about to start a restored cluster. They need not keep
// this host from restoring, because only one of the two will start.
func (sc *Scanner) surveyBeforeRestore(ctx context.Context, members []joiner.Member, o joiner.Observation) []joiner.Sighting {
	// A start on this host may be waiting to bootstrap, and proving to the others that it has no data. Asking it for a
	// claim ends that proof, so the answer does not matter.
	if o.Disk.State == joiner.DiskFresh {
		sc.api.AskClaims(ctx, sc.settings.Policy.PeerURLs)
	}

	seen, claims := sc.surveyWithClaims(ctx, members, o)
	return slices.DeleteFunc(seen, func(s joiner.Sighting) bool { return claims[s.URL] != peerport.Claim{} })
}

// surveyWithClaims is surveyAll, together with the claims of the unidentified servers.
//
// A server is unidentified if it accepts connections, but does not answer as an etcd. It may be an elastic-etcd that
// has opened etcd's peer port. Its claim then says that it is about to start on restored data, or is peerport.Yielding
// if it is only waiting to bootstrap.
//
// Asking has a side effect: a host that is waiting to bootstrap closes its port as soon as it is asked for a claim. If
// that host is known by several URLs, such as by its name and its address, only one of them may answer. A second survey
// then shows that the others are closed too.
func (sc *Scanner) surveyWithClaims(ctx context.Context, members []joiner.Member, o joiner.Observation) ([]joiner.Sighting, map[string]peerport.Claim) {
	seen := sc.surveyAll(ctx, members, o)
	claims := sc.claimsAmong(ctx, seen)

	hasYielded := func(s joiner.Sighting) bool { return claims[s.URL] == peerport.Yielding }
	lacksClaim := func(s joiner.Sighting) bool { return peerport.IsUnidentified(s) && claims[s.URL] == peerport.Claim{} }
	if !slices.ContainsFunc(seen, hasYielded) || !slices.ContainsFunc(seen, lacksClaim) {
		return seen, claims
	}

	seen = sc.surveyAll(ctx, members, o)
	return seen, sc.claimsAmong(ctx, seen)
}

// claimsAmong asks the unidentified servers for their claims, and returns them by URL.
func (sc *Scanner) claimsAmong(ctx context.Context, seen []joiner.Sighting) map[string]peerport.Claim {
	var urls []string
	for _, s := range seen {
		if peerport.IsUnidentified(s) {
			urls = append(urls, s.URL)
		}
	}
	return sc.api.AskClaims(ctx, urls)
}

// AbsentPeers returns the entries of etcd's initial-cluster that are neither members nor this host.
func AbsentPeers(etcd etcdconf.Config, members []joiner.Member, p joiner.Policy) (absent []joiner.Member) {
	known := slices.Concat(p.PeerURLs, settings.SplitList(etcd.Get("initial-advertise-peer-urls")))
	for _, m := range members {
		known = append(known, m.PeerURLs...)
	}

	for _, entry := range settings.SplitList(etcd.Get("initial-cluster")) {
		if name, url, _ := strings.Cut(entry, "="); url != "" && !slices.Contains(known, url) {
			absent = append(absent, joiner.Member{Name: name, PeerURLs: []string{url}})
		}
	}
	return absent
}
