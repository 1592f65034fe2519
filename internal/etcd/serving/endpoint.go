// Package serving finds out what a member serves to clients, and whether a restart has taken any of that
// away. A member can replicate the log and count for the quorum while its JSON gateway, which Patroni
// uses, is dead.
package serving

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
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
	// Unverified reports that the gateway was enabled, but rejected this host's certificate for its common name.
	Unverified bool `json:"unverified,omitempty"`
}

func (e Endpoint) String() string { return apiNames[e.API] + " at " + e.URL }

// Loss is an endpoint that a member does not serve after a restart.
type Loss struct {
	Endpoint
	Why string
}

// describe names the first loss with its cause, and counts the others, which mostly have the same.
func describe(lost []Loss) string {
	text := fmt.Sprintf("%s (%.200s)", lost[0].Endpoint, lost[0].Why)
	if len(lost) > 1 {
		text += fmt.Sprintf(" and %d more of its endpoints", len(lost)-1)
	}
	return text
}

// maxURLs bounds the requests, because a list of URLs may be forged.
const maxURLs = 8

// dialable returns the http and https URLs of a list, with loopback in place of a wildcard address.
func dialable(urls []string) (all []string) {
	for _, raw := range urls {
		u, err := url.Parse(strings.TrimSpace(raw))
		if err != nil || (u.Scheme != "http" && u.Scheme != "https") {
			continue
		}
		if ip, err := netip.ParseAddr(u.Hostname()); u.Hostname() == "" || (err == nil && ip.IsUnspecified()) {
			u.Host = net.JoinHostPort("127.0.0.1", u.Port()) // Go listens on both address families
		}
		if origin := (&url.URL{Scheme: u.Scheme, Host: u.Host}).String(); !slices.Contains(all, origin) {
			all = append(all, origin)
		}
	}
	return all[:min(len(all), maxURLs)]
}

// expected returns what a member must serve that served before, and advertises these URLs now. Two changes
// are no loss: a new address of the member, and the end of http at an address that already had https.
func expected(before []Endpoint, advertised []string) (all []Endpoint) {
	advertised = dialable(advertised)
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
