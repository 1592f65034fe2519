package cli

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strconv"

	"github.com/sttts/elastic-etcd/joiner"
)

// survey asks where members of a lost cluster may still run: at the addresses of these members, and
// at those of the sources in an observation.
func (w *host) survey(ctx context.Context, members []joiner.Member, o joiner.Observation) []joiner.Sighting {
	seen := w.api.Survey(ctx, members, where(o.Discovery, o.Hints, w.looks))
	const topic = "unreached members"
	if warning := joiner.Unreached(seen); warning != "" && warning != w.warned[topic] {
		w.reporter.log.Warn(warning)
		w.warned[topic] = warning
	}
	return seen
}

// ownClientURLs returns the client URLs that the unit or the flags give to this host's etcd.
func (t *target) ownClientURLs(s settings, portGiven bool) []string {
	if urls := list(t.setting("advertise-client-urls")); len(urls) > 0 {
		return urls
	}
	peer, err := url.Parse(s.policy.PeerURLs[0])
	if err != nil {
		return nil
	}
	here := slices.DeleteFunc(slices.Clone(s.endpoints), func(raw string) bool {
		u, err := url.Parse(raw)
		return err != nil || u.Hostname() != peer.Hostname()
	})
	if len(here) == 1 { // several are those of several members on one machine
		return here
	}
	if !portGiven {
		return nil
	}
	if s.client.CA != "" {
		peer.Scheme = "https"
	}
	peer.Host = net.JoinHostPort(peer.Hostname(), strconv.Itoa(s.clientPort))
	return []string{peer.String()}
}
