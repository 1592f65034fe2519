package joiner

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// PeerURLs validates peer URLs by the rules of etcd (client/pkg/types/urls.go). It
// returns them sorted, as etcd does before it computes a member ID.
func PeerURLs(raw []string) ([]string, error) {
	if len(raw) == 0 {
		return nil, fmt.Errorf("no peer URL")
	}

	urls := make([]string, len(raw))
	for i, s := range raw {
		u, err := peerURL(s)
		if err != nil {
			return nil, err
		}
		urls[i] = u
	}

	slices.Sort(urls)
	if len(slices.Compact(slices.Clone(urls))) != len(urls) {
		return nil, fmt.Errorf("peer URL listed twice: %q", raw)
	}

	return urls, nil
}

// ShownURL returns an invalid or untrusted URL without its password.
func ShownURL(s string) string {
	if i := strings.LastIndex(s, "@"); i >= 0 {
		return "xxxxx" + s[i:]
	}
	return s
}

// ShownToken returns the beginning of a discovery token for messages. Anyone who sees the full token could register
// with it.
func ShownToken(token string) string {
	u, err := url.Parse(token)
	if err != nil || u.Host == "" {
		before := token[:strings.LastIndex(strings.TrimRight(token, "/"), "/")+1]
		return ShownURL(before + tokenPrefix(token[len(before):]))
	}

	word := path.Base("/" + u.Path)
	if word == "/" {
		return ShownURL(token) // the URL has no token
	}

	if u.Scheme == "s3" && isBucketTokenName(word) { // without its prefix, the URL would look mistyped
		return "s3://" + path.Join(u.Host, path.Dir(path.Clean(u.EscapedPath())), tokenPrefix(word))
	}

	return u.Scheme + "://" + u.Host + "/" + tokenPrefix(word)
}

// isBucketTokenName reports whether a word is the only secret part of the URL of a token in a bucket.
func isBucketTokenName(word string) bool {
	size, random, _ := strings.Cut(word, "-")
	hasSize := size != "" && strings.Trim(size, "0123456789") == ""
	return hasSize && len(random) == 32 && strings.Trim(random, "0123456789abcdef") == ""
}

// tokenPrefix returns the first eight characters of a word, but at most half of it. It
// keeps trailing white space, so that a typing mistake stays visible.
func tokenPrefix(word string) string {
	word = strings.ToValidUTF8(word, "?")
	bare := strings.TrimRightFunc(word, unicode.IsSpace)
	runes := []rune(bare)
	if isRedacted(bare) && len(runes) <= 8+len("...") { // a report has been shortened before
		return word
	}
	return string(runes[:min(8, len(runes)/2)]) + "..." + word[len(bare):]
}

func peerURL(s string) (string, error) {
	u, err := url.Parse(strings.TrimSpace(s))
	if err != nil {
		return "", fmt.Errorf("peer URL %q cannot be parsed", ShownURL(s))
	}

	if u.Scheme != "http" && u.Scheme != "https" {
		return "", fmt.Errorf("peer URL %q: the scheme must be http or https", ShownURL(s))
	}

	host, port, err := net.SplitHostPort(u.Host)
	if n, e := strconv.ParseUint(port, 10, 16); err != nil || e != nil || host == "" || n == 0 {
		return "", fmt.Errorf("peer URL %q: expected scheme://host:port", ShownURL(s))
	}

	if u.Path != "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return "", fmt.Errorf("peer URL %q: expected scheme://host:port, and nothing after the port", ShownURL(s))
	}

	return u.String(), nil
}

// sameURLs reports whether two members have the same set of peer URLs, regardless of
// spelling.
func sameURLs(a, b []string) bool {
	if len(a) == 1 && len(b) == 1 { // the usual case
		return sameURL(a[0], b[0])
	}
	return slices.Equal(canonicalSet(a), canonicalSet(b))
}

func sameURL(a, b string) bool { return a == b || canonical(a) == canonical(b) }

func canonicalSet(urls []string) []string {
	set := mapped(urls, canonical)
	slices.Sort(set)
	return set
}

// overlap reports whether two members share a peer URL.
func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(u string) bool {
		return slices.ContainsFunc(b, func(v string) bool { return sameURL(u, v) })
	})
}

// findURL returns the first URL that satisfies a condition.
func findURL(urls []string, so func(*url.URL) bool) (string, bool) {
	return find(urls, func(s string) bool {
		u, err := url.Parse(s)
		return err == nil && so(u)
	})
}

// isLoopbackName reports whether a host name means the local host, by RFC 6761 or in
// the /etc/hosts of a distribution.
func isLoopbackName(host string) bool {
	switch host {
	case "localhost", "localhost.localdomain", "localhost4", "localhost6", "ip6-localhost", "ip6-loopback":
		return true
	}
	return strings.HasSuffix(host, ".localhost")
}

// Loopback reports whether a URL is at a loopback or unspecified address.
func Loopback(raw string) bool {
	u, err := url.Parse(raw)
	return err == nil && isLocalURL(u)
}

// isLocalURL reports whether a URL is at a loopback or unspecified address.
func isLocalURL(u *url.URL) bool {
	host := strings.ToLower(strings.TrimSuffix(u.Hostname(), "."))
	if isLoopbackName(host) {
		return true
	}
	addr, err := netip.ParseAddr(host)
	isLoopback := err == nil && addr.Unmap().IsLoopback()
	return isLoopback || isUnspecifiedURL(u)
}

func isRemoteURL(u *url.URL) bool { return !isLocalURL(u) }

// isUnspecifiedURL reports whether a URL is at 0.0.0.0 or [::].
func isUnspecifiedURL(u *url.URL) bool {
	addr, err := netip.ParseAddr(u.Hostname())
	return err == nil && addr.Unmap().IsUnspecified()
}

// isUndialableURL reports whether no host can connect to a URL: it is an IPv6 link-local
// address without a zone, a multicast or a broadcast address.
func isUndialableURL(u *url.URL) bool {
	addr, err := netip.ParseAddr(u.Hostname())
	addr = addr.Unmap()
	linkLocal := addr.Is6() && addr.IsLinkLocalUnicast() && addr.Zone() == ""
	isUndialable := linkLocal || addr.IsMulticast() || addr == netip.AddrFrom4([4]byte{255, 255, 255, 255})
	return err == nil && isUndialable
}

// canonical returns the normalized spelling of a URL: lower case, no trailing dot in
// the host name, and an IP address as written by net/netip.
func canonical(raw string) string {
	if !mayBeNonCanonical(raw) {
		return raw
	}
	u, err := url.Parse(raw)
	if err != nil {
		return raw
	}
	u.Scheme = strings.ToLower(u.Scheme)
	u.Host = net.JoinHostPort(canonicalHost(u.Hostname()), u.Port())
	return u.String()
}

// mayBeNonCanonical reports whether a URL may differ from its canonical form. Most URLs cannot, which saves parsing
// them.
func mayBeNonCanonical(raw string) bool {
	for i, c := range []byte(raw) {
		isUpperCase := 'A' <= c && c <= 'Z'
		hostEndsInDot := c == ':' && i > 0 && raw[i-1] == '.'
		if isUpperCase || c == '[' || c == '%' || hostEndsInDot {
			return true
		}
	}
	return false
}

func canonicalHost(host string) string {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.Unmap().String()
	}
	return host
}

// hostOf returns the normalized host of a URL.
func hostOf(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return raw
	}
	return canonicalHost(u.Hostname())
}

func areAllIPAddresses(lists ...[]string) bool {
	return !slices.ContainsFunc(slices.Concat(lists...), func(u string) bool {
		_, err := netip.ParseAddr(hostOf(u))
		return err != nil
	})
}

func onSomeHost(urls, others []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return onHosts(u, others) })
}

func quoteFirstURLs(urls []string) string {
	const most = 3
	text := fmt.Sprintf("%q", urls[:min(len(urls), most)])
	if len(urls) > most {
		text += fmt.Sprintf(" and %d more", len(urls)-most)
	}
	return text
}

// onHosts reports whether a URL has the same host as one of the others.
func onHosts(at string, urls []string) bool {
	return at != "" && slices.ContainsFunc(urls, func(u string) bool { return hostOf(u) == hostOf(at) })
}
