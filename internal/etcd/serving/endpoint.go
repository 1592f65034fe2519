// Package serving probes which APIs a member serves to clients at which URLs, and detects whether a restart has lost
// any of these endpoints. Being healthy is not enough: a member can replicate the log and count for the quorum while
// its JSON gateway, which Patroni uses, is broken. Package restart uses a Guard to stop a rolling restart before a
// second member loses the same endpoint.
package serving

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// API is a way in which clients talk to etcd.
type API string

// The APIs. Their values are stored in the cluster.
const (
	GRPC    API = "grpc"
	Gateway API = "gateway"
	V2      API = "v2"
)

var apiNames = map[API]string{GRPC: "gRPC", Gateway: "the JSON gateway", V2: "the v2 API"}

// Endpoint is an API that a member has served at a URL.
type Endpoint struct {
	API        API    `json:"api"`
	URL        string `json:"url"`
	Advertised bool   `json:"advertised,omitempty"`
	// Unverified is true if the gateway was enabled, but could not be tested, because etcd rejected this host's
	// certificate for having a common name.
	Unverified bool `json:"unverified,omitempty"`
}

func (e Endpoint) String() string { return apiNames[e.API] + " at " + e.URL }

// Loss is an endpoint that a member does not serve after a restart.
type Loss struct {
	Endpoint
	Why string
}

// describe names the first loss and its cause. It only counts the other losses, which usually have the same cause.
func describe(lost []Loss) string {
	text := fmt.Sprintf("%s (%.200s)", lost[0].Endpoint, lost[0].Why)
	if len(lost) > 1 {
		text += fmt.Sprintf(" and %d more of its endpoints", len(lost)-1)
	}
	return text
}

// maxURLs bounds the number of requests, because a list of URLs may be forged.
const maxURLs = 8

// dialableURLs returns the http and https URLs of a list, with loopback in place of a wildcard address.
func dialableURLs(urls []string) (all []string) {
	for _, raw := range urls {
		u, err := url.Parse(strings.TrimSpace(raw))
		if err != nil || !slices.Contains([]string{"http", "https"}, u.Scheme) {
			continue
		}
		ip, err := netip.ParseAddr(u.Hostname())
		isUnspecified := err == nil && ip.IsUnspecified()
		if u.Hostname() == "" || isUnspecified {
			u.Host = net.JoinHostPort("127.0.0.1", u.Port()) // Go listens on both address families
		}
		if origin := (&url.URL{Scheme: u.Scheme, Host: u.Host}).String(); !slices.Contains(all, origin) {
			all = append(all, origin)
		}
	}

	return all[:min(len(all), maxURLs)]
}

// expectedEndpoints returns the endpoints that a member must serve after a restart, given those that it served before and the
// URLs that it advertises now. Two changes are not a loss: the member has moved to a new address, or it has closed
// http at an address where it already served https.
func expectedEndpoints(before []Endpoint, advertised []string) (all []Endpoint) {
	advertised = dialableURLs(advertised)
	for _, e := range before {
		hadHTTPS := slices.ContainsFunc(before, func(other Endpoint) bool {
			return other.API == e.API && other.URL == "https"+strings.TrimPrefix(e.URL, "http")
		})
		switch {
		case slices.Contains(advertised, e.URL):
		case hadHTTPS:
			continue
		case e.Advertised:
			e.URL = atNewAddress(e.URL, advertised)
		}
		all = append(all, e)
	}

	return all
}

// movedUnlisted returns where a lost endpoint may be now, if the member ran at an address that the member list did not
// have. That happens because a member cannot update the list while the others cannot reach its new address. Such a
// member served none of its advertised URLs, so its endpoints were recorded as not advertised, and expectedEndpoints
// does not move them to the address that it advertises now.
func movedUnlisted(lost Endpoint, before []Endpoint, advertised []string) (_ Endpoint, mayHaveMoved bool) {
	wasListed := slices.ContainsFunc(before, func(e Endpoint) bool { return e.Advertised && !joiner.Loopback(e.URL) })
	moved := lost
	moved.URL = atNewAddress(lost.URL, slices.DeleteFunc(dialableURLs(advertised), joiner.Loopback))
	return moved, !wasListed && !joiner.Loopback(lost.URL) && moved.URL != lost.URL
}

// atNewAddress returns the advertised URL that differs from old only in its host, or else old.
func atNewAddress(old string, advertised []string) string {
	from, err := url.Parse(old)
	for _, raw := range advertised {
		if to, _ := url.Parse(raw); err == nil && to.Scheme == from.Scheme && to.Port() == from.Port() {
			return raw
		}
	}
	return old
}

// union returns the endpoints of a, and those of b that a lacks.
func union(a, b []Endpoint) []Endpoint {
	all := slices.Clone(a)
	for _, e := range b {
		if !slices.ContainsFunc(a, func(other Endpoint) bool { return other.API == e.API && other.URL == e.URL }) {
			all = append(all, e)
		}
	}
	return all
}
