package serving

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"strconv"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// ProbeLive returns what all healthy members serve. metrics is the port that they report, or zero.
func ProbeLive(ctx context.Context, p Prober, members []joiner.Member, metrics clusterconf.Port) (live clusterconf.Live) {
	urls := healthyURLs(members)
	if len(urls) == 0 {
		return live
	}

	allAnswer := func(api API, at func(string) string, accepted ...error) bool {
		var endpoints []Endpoint
		for _, url := range urls {
			endpoints = append(endpoints, Endpoint{API: api, URL: at(url)})
		}
		return !slices.ContainsFunc(probeAll(ctx, p, endpoints), func(err error) bool {
			return !slices.ContainsFunc(accepted, func(want error) bool { return errors.Is(err, want) })
		})
	}

	clientPort := func(url string) string { return url }
	metricsPort := func(raw string) string {
		u, _ := url.Parse(raw) // dialableURLs has parsed it
		return metrics.Scheme() + "://" + net.JoinHostPort(u.Hostname(), strconv.Itoa(int(metrics.Port)))
	}

	live.V2 = allAnswer(V2, clientPort, nil, errNoV2Keys)
	live.NoGateway = allAnswer(Gateway, clientPort, errNoGateway)
	live.Metrics = metrics.Network && allAnswer(metricsPage, metricsPort, nil)
	return live
}

// healthyURLs returns one client URL of each healthy member.
func healthyURLs(members []joiner.Member) (all []string) {
	for _, m := range members[:min(len(members), maxMembers)] {
		urls := dialableURLs(m.ClientURLs)
		if !slices.ContainsFunc(m.PeerURLs, joiner.Loopback) {
			urls = slices.DeleteFunc(urls, joiner.Loopback)
		}
		if m.Health.QuorumConfirmed && len(urls) > 0 {
			all = append(all, urls[0])
		}
	}
	return all
}
