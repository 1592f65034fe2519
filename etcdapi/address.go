package etcdapi

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// port says whether a URL is a peer URL or a client URL.
type port string

const (
	peerPort   port = "peer"
	clientPort port = "client"
)

type endpoint struct {
	port port
	url  string // scheme://host:port
}

// parseEndpoint parses a member URL as etcd does. It accepts only http and https,
// because a unix socket on another host cannot be reached.
func parseEndpoint(p port, raw string) (endpoint, error) {
	u, err := url.Parse(strings.TrimSpace(raw))
	if err != nil {
		return endpoint{}, fmt.Errorf("%s URL %q cannot be parsed", p, joiner.ShownURL(raw))
	}
	host, number, err := net.SplitHostPort(u.Host)
	if n, e := strconv.ParseUint(number, 10, 16); err != nil || e != nil || host == "" || n == 0 {
		return endpoint{}, fmt.Errorf("%s URL %q: want scheme://host:port", p, joiner.ShownURL(raw))
	}
	if u.Scheme != "http" && u.Scheme != "https" {
		return endpoint{}, fmt.Errorf("%s URL %q: the scheme must be http or https", p, joiner.ShownURL(raw))
	}
	if strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return endpoint{}, fmt.Errorf("%s URL %q: want scheme://host:port and nothing else", p, joiner.ShownURL(raw))
	}
	return endpoint{p, origin(u.Scheme, u.Host)}, nil
}

// origin returns scheme://host:port. It escapes the zone of a host (fe80::1%eth0) as
// %25.
func origin(scheme, host string) string { return (&url.URL{Scheme: scheme, Host: host}).String() }

// address returns host:port.
func (c endpoint) address() string {
	_, address, _ := strings.Cut(c.url, "://")
	return address
}

// sameHost reports whether an endpoint is on the host of one of the others.
func (c endpoint) sameHost(others []endpoint) bool {
	return slices.ContainsFunc(others, func(o endpoint) bool { return host(o.url) == host(c.url) })
}

// host returns the host of a URL in a normalized form.
func host(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return raw
	}
	name := strings.ToLower(strings.TrimSuffix(u.Hostname(), "."))
	if addr, err := netip.ParseAddr(name); err == nil {
		return addr.Unmap().String()
	}
	return name
}

func parseClientURL(raw, scheme string) (endpoint, error) {
	if !strings.Contains(raw, "://") {
		raw = scheme + "://" + raw
	}
	return parseEndpoint(clientPort, raw)
}

// parseEndpoints skips invalid URLs.
func parseEndpoints(p port, raw []string) []endpoint {
	var list []endpoint
	for _, s := range raw {
		if c, err := parseEndpoint(p, s); err == nil {
			list = append(list, c)
		}
	}
	return list
}

func sortedFirstN(list []endpoint, n int) []endpoint {
	slices.SortFunc(list, compareEndpoints)
	list = slices.Compact(list)
	return slices.Clip(list[:min(len(list), n)])
}

func compareEndpoints(a, b endpoint) int {
	return cmp.Or(cmp.Compare(a.port, b.port), cmp.Compare(a.url, b.url))
}
