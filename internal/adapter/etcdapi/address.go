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
	"sync/atomic"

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
func (e endpoint) address() string {
	_, address, _ := strings.Cut(e.url, "://")
	return address
}

// sameHost reports whether an endpoint is on the host of one of the others.
func (e endpoint) sameHost(others []endpoint) bool {
	return slices.ContainsFunc(others, func(o endpoint) bool { return host(o.url) == host(e.url) })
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

// addressRules knows which addresses this host may ask, which ones TLS verifies, and how to guess one port of a
// member from the other.
type addressRules struct {
	ownPeerURLs    []string
	endpoints      []endpoint // Config.Endpoints
	clientPort     int
	peerPort       int           // the default peer port to try
	clientScheme   string        // default scheme of client URLs
	hasCA          map[port]bool // ports for which the operator gave a CA
	requiresTLS    map[port]bool // ports on which plain http URLs are skipped
	allowPlainHTTP atomic.Bool   // ask plain http URLs anyway, see Where.Plain
}

func newAddressRules(cfg Config) *addressRules {
	r := &addressRules{
		ownPeerURLs:  cfg.Own,
		clientPort:   cmp.Or(cfg.ClientPort, defaultClientPort),
		peerPort:     defaultPeerPort,
		clientScheme: "http",
		hasCA:        map[port]bool{clientPort: cfg.Client.CA != "", peerPort: cfg.peerFiles().CA != ""},
		requiresTLS:  map[port]bool{clientPort: cfg.Client != TLSFiles{}, peerPort: cfg.peerFiles() != TLSFiles{} || anyHTTPS(cfg.Own)},
	}
	if r.requiresTLS[clientPort] {
		r.clientScheme = "https"
	}
	return r
}

func (r *addressRules) addEndpoints(raw []string) error {
	for _, s := range raw {
		c, err := parseClientURL(s, r.clientScheme)
		if err != nil {
			return err
		}
		r.endpoints = append(r.endpoints, c)
	}
	return nil
}

// Plain http does not prove who answers. If this host has TLS files, it asks an http
// URL only if the operator gave that URL.

// verifies reports whether TLS verifies an endpoint by a CA that the operator gave. The
// system's CAs do not count, because they sign certificates for strangers too.
func (r *addressRules) verifies(c endpoint) bool {
	return r.hasCA[c.port] && strings.HasPrefix(c.url, "https://")
}

func anyHTTPS(urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return strings.HasPrefix(u, "https://") })
}

// refusesPlain reports whether a URL is plain http although this host has TLS.
func (r *addressRules) refusesPlain(c endpoint) bool {
	return strings.HasPrefix(c.url, "http://") && r.requiresTLS[c.port] && !r.allowPlainHTTP.Load()
}

// remoteEndpoints returns the addresses of members, except for the loopback addresses of members on other
// hosts. Many members advertise localhost, where any user of this host could answer in their name.
func (r *addressRules) remoteEndpoints(list []joiner.Member) (some []endpoint) {
	for _, m := range list {
		for _, c := range endpointsOf(m) {
			if !r.isForeignLoopback(c, m) {
				some = append(some, c)
			}
		}
	}
	return some
}

func (r *addressRules) isOwnPeer(c endpoint) bool { return slices.Contains(r.ownPeerURLs, c.url) }

// isForeignLoopback reports whether an address is a loopback address of a member that runs on another host.
func (r *addressRules) isForeignLoopback(c endpoint, m joiner.Member) bool {
	onThisHost := slices.ContainsFunc(m.PeerURLs, func(u string) bool { return joiner.Loopback(u) || slices.Contains(r.ownPeerURLs, u) })
	return joiner.Loopback(c.url) && !onThisHost
}

// usableClientURLs returns the advertised client URLs of a member that this host may ask. It leaves out the
// loopback addresses of other hosts, and plain http if this host uses TLS.
func (r *addressRules) usableClientURLs(m joiner.Member) (urls []string) {
	for _, c := range parseEndpoints(clientPort, m.ClientURLs) {
		if !r.isForeignLoopback(c, m) && !r.refusesPlain(c) {
			urls = append(urls, c.url)
		}
	}
	return urls
}

// reachedAndUsableURLs returns the URL at which a member has answered, which may be "", and its usableClientURLs.
func (r *addressRules) reachedAndUsableURLs(m joiner.Member) []string {
	return slices.Compact(append([]string{m.Health.Reached}, r.usableClientURLs(m)...))
}

// localMember returns the member whose etcd runs on this host, if the data directory and the settings agree
// on its peer URLs. Otherwise it returns the zero Member, because the host has moved or has a copy of the
// data, and the member with this ID may then run on another host.
func (r *addressRules) localMember(where Where) joiner.Member {
	self, _ := memberOf(where.Known, where.Self)
	if !where.Running || where.Restores || !identicalURLs(self.PeerURLs, r.ownPeerURLs) {
		return joiner.Member{}
	}
	return self
}

// guessClient returns the likely client endpoint of a member whose peer URL is known.
func (r *addressRules) guessClient(peer endpoint) endpoint {
	u, err := url.Parse(peer.url)
	if err != nil {
		return endpoint{}
	}
	scheme := r.clientScheme
	if u.Scheme == "https" || r.allowPlainHTTP.Load() {
		scheme = u.Scheme
	}
	return endpoint{clientPort, origin(scheme, net.JoinHostPort(u.Hostname(), strconv.Itoa(r.clientPort)))}
}

func (r *addressRules) guessPeer(client endpoint) endpoint {
	u, err := url.Parse(client.url)
	if err != nil {
		return endpoint{}
	}
	return endpoint{peerPort, origin(u.Scheme, net.JoinHostPort(u.Hostname(), strconv.Itoa(r.peerPort)))}
}
