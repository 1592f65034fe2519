// Package proxyenv prevents etcd from sending its connections through an HTTP proxy that is meant for the
// Internet. Package etcdconf finds out which proxy variables etcd would receive.
//
// etcd uses HTTP_PROXY and HTTPS_PROXY when it dials its peers, and its JSON gateway uses HTTPS_PROXY when it
// dials the member's own client port. Neither reads ALL_PROXY. This package computes a value for NO_PROXY instead
// of unsetting those variables, so that the other programs of the unit can still use the proxy.
package proxyenv

import (
	"cmp"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpproxy"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Mode is the value of --peer-proxy.
type Mode string

// The modes. The zero value means Auto.
const (
	Auto Mode = "auto"
	Yes  Mode = "yes"
	No   Mode = "no"
)

// IsExplicit reports whether the operator has explicitly chosen yes or no.
func (m Mode) IsExplicit() bool { return m == Yes || m == No }

// The names of the variables.
var (
	ProxyNames   = []string{"HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"}
	NoProxyNames = []string{"NO_PROXY", "no_proxy"}
)

// Vars are the proxy variables of a process.
type Vars struct{ HTTP, HTTPS, NoProxy string }

// Read returns the variables as Go reads them: upper case takes precedence.
func Read(get func(name string) string) Vars {
	either := func(name string) string { return cmp.Or(get(name), get(strings.ToLower(name))) }
	return Vars{HTTP: either("HTTP_PROXY"), HTTPS: either("HTTPS_PROXY"), NoProxy: either("NO_PROXY")}
}

// proxy returns the proxy for a URL, or nil for a direct connection.
func (v Vars) proxy(target string) *url.URL {
	u, err := url.Parse(target)
	if err != nil {
		return nil
	}
	config := httpproxy.Config{HTTPProxy: v.HTTP, HTTPSProxy: v.HTTPS, NoProxy: v.NoProxy}
	proxy, _ := config.ProxyFunc()(u) // ProxyFunc fails only in a CGI program
	return proxy
}

// Proxied returns the URLs that a process with these variables dials through a proxy.
func (v Vars) Proxied(urls []string) []string {
	return filter.Keep(urls, func(target string) bool { return v.proxy(target) != nil })
}

// Describe names the proxy for a URL and its variable, without a password.
func (v Vars) Describe(target string) string {
	proxy := v.proxy(target)
	switch {
	case proxy == nil:
		return "no proxy"
	case strings.HasPrefix(target, "https:"):
		return "the proxy " + proxy.Host + " (HTTPS_PROXY)"
	}
	return "the proxy " + proxy.Host + " (HTTP_PROXY)"
}

// Gateway returns the URLs that the JSON gateway dials for etcd's client URLs. They all use https, because gRPC
// selects its proxy as it would for https even without TLS.
func Gateway(clientURLs []string) (urls []string) {
	for _, raw := range clientURLs {
		if u, err := url.Parse(raw); err == nil && strings.HasPrefix(u.Scheme, "http") {
			urls = append(urls, "https://"+u.Host)
		}
	}
	return urls
}

// Facts describe the next start of etcd.
type Facts struct {
	Mode Mode
	Vars Vars // what etcd would get
	// OfUnit reports that etcd's own unit or script sets the proxy. Otherwise the proxy is a host-wide default
	// that every service or shell inherits.
	OfUnit bool
	// Shared reports that other programs get the same variables, and may need the proxy, as podman
	// does to pull an image.
	Shared         bool
	Peers, Gateway []string // the URLs that etcd dials
	Verdict        Verdict  // the result of probing the peers
}

// KeepsProxy reports whether etcd continues to dial its peers as its proxy variables say. If the operator has set
// --peer-proxy to yes or no, that decides. Otherwise the result of the probe decides, and if that is unknown, the
// proxy is kept only if the unit itself sets it.
func (f Facts) KeepsProxy() bool {
	switch {
	case f.Mode.IsExplicit():
		return f.Mode == Yes
	case f.Verdict != Unknown:
		return f.Verdict == Needed
	}
	return f.OfUnit
}

// NoProxy returns the value of NO_PROXY that etcd needs, or "" if the current value is sufficient.
func (f Facts) NoProxy() string {
	// Ignore the current NO_PROXY, which may cover all present members but not the next one to join.
	unlimited := Vars{HTTP: f.Vars.HTTP, HTTPS: f.Vars.HTTPS}
	switch {
	case f.Vars.NoProxy == "*", len(unlimited.Proxied(slices.Concat(f.Peers, f.Gateway))) == 0:
		return ""
	case f.KeepsProxy():
		return f.noProxyWith(hostPorts(f.Vars.Proxied(f.Gateway)))
	case f.Shared:
		return f.noProxyWith(append([]string{"0.0.0.0/0", "::/0"}, domains(slices.Concat(f.Peers, f.Gateway))...))
	}
	return "*"
}

// noProxyWith returns NO_PROXY with more entries, or "" if there are none.
func (f Facts) noProxyWith(entries []string) string {
	if len(entries) == 0 {
		return ""
	}
	slices.Sort(entries)
	return strings.TrimPrefix(f.Vars.NoProxy+","+strings.Join(slices.Compact(entries), ","), ",")
}

func hostPorts(urls []string) (all []string) {
	for _, raw := range urls {
		all = append(all, strings.TrimPrefix(raw, "https://"))
	}
	return all
}

// domains returns NO_PROXY entries for the host names in the URLs. For a name such as n1.db.example.org, the entry
// covers the whole parent domain, because future members will probably be in that domain too.
func domains(urls []string) (all []string) {
	for _, raw := range urls {
		u, err := url.Parse(raw)
		if err != nil {
			continue
		}
		name := u.Hostname()
		_, parent, _ := strings.Cut(name, ".")
		switch _, notAddress := netip.ParseAddr(name); {
		case notAddress == nil, name == "", strings.ContainsFunc(name, isNotInName):
		case strings.Contains(parent, "."):
			all = append(all, "."+parent)
		default:
			all = append(all, name)
		}
	}

	return all
}

// isNotInName reports whether a character is invalid in a host name. Peer URLs come from other hosts, and must not
// be able to inject entries into NO_PROXY.
func isNotInName(r rune) bool {
	return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_", r)
}
