package server

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// checkRegistration accepts only a value that every host of the token can parse:
// name=url[,name=url], with a single name and distinct URLs. In the slot of an initial member, any
// other value would make the token unusable, because every etcd and elastic-etcd would fail on it
// (types.NewURLsMap, types.NewURLs, joiner.PeerURLs).
func checkRegistration(value string) error {
	list := pairs(value)
	if len(list) == 0 || len(list) != 1+strings.Count(value, ",") {
		return badRegistration("expected name=url[,name=url]")
	}

	if err := checkName(list[0].name); err != nil {
		return badRegistration(err.Error())
	}

	for i, p := range list {
		if p.name != list[0].name {
			return badRegistration("expected one name")
		}
		if err := checkPeerURL(p.url); err != nil {
			return badRegistration(fmt.Sprintf("peer URL %.80q: %v", p.url, err))
		}
		if slices.ContainsFunc(list[:i], func(other pair) bool { return sameURL(other.url, p.url) }) {
			return badRegistration(fmt.Sprintf("peer URL %.80q appears twice", p.url))
		}
	}

	return nil
}

func badRegistration(cause string) error {
	return &protocolError{status: http.StatusBadRequest, code: codeInvalidForm, cause: "value: " + cause}
}

// checkName validates a member name. It rejects surrounding spaces, which etcd treats as part of
// the name although people cannot see them.
func checkName(name string) error {
	const maxLen = 255
	switch {
	case name == "" || len(name) > maxLen:
		return fmt.Errorf("expected a name of 1 to %d bytes", maxLen)
	case strings.TrimSpace(name) != name:
		return errors.New("expected a name without spaces around it")
	case strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }):
		return errors.New("expected a printable name")
	}
	return nil
}

func checkPeerURL(s string) error {
	u, err := url.Parse(s)
	if err != nil {
		return errors.New("it cannot be parsed")
	}

	if u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("expected http or https")
	}

	host, port, err := net.SplitHostPort(u.Host)
	if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || n == 0 {
		return errors.New("expected scheme://host:port")
	}

	if !isHostName(host) && !isIP(host) {
		return errors.New("expected a host name or an IP address")
	}

	if u.User != nil || u.Path != "" || u.RawQuery != "" || strings.ContainsAny(s, "?#") {
		return errors.New("expected scheme://host:port and nothing else")
	}

	return nil
}

// isIP reports whether host is an IP address. It accepts an IPv6 zone only if that could be the
// name of an interface.
func isIP(host string) bool {
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return false
	}
	return addr.Zone() == "" || isHostName(addr.Zone())
}

// pair is one name=url of a registration.
type pair struct{ name, url string }

// pairs parses a registration as etcd does, trimming white space around URLs but not around names.
// It skips invalid parts.
func pairs(value string) []pair {
	var list []pair
	for p := range strings.SplitSeq(value, ",") {
		if name, url, found := strings.Cut(p, "="); found {
			list = append(list, pair{name, strings.TrimSpace(url)})
		}
	}
	return list
}

// sameURL reports whether two peer URLs differ at most in spelling.
func sameURL(a, b string) bool { return strings.EqualFold(normalizeURL(a), normalizeURL(b)) }

// normalizeURL returns a URL with its IP address in canonical form, no trailing dot in the host
// name, and no leading zeros in the port.
func normalizeURL(s string) string {
	u, err := url.Parse(s)
	if err != nil {
		return s
	}
	host := strings.TrimSuffix(u.Hostname(), ".")
	if addr, err := netip.ParseAddr(host); err == nil {
		host = addr.Unmap().String()
	}
	return u.Scheme + "://" + net.JoinHostPort(host, strings.TrimLeft(u.Port(), "0"))
}

// ErrClash means that a registration conflicts with an initial member that has the same name or one
// of the same peer URLs. etcd rejects a member list with duplicates, and the slots of initial
// members are never freed. Without this check, two such hosts that register simultaneously would
// make the token unusable.
var ErrClash = errors.New("an initial member already has this name or peer URL")

// conflicts reports whether value would take the slot of an initial member, and has the name or a
// peer URL of another initial member.
func (d Directory) conflicts(value string) bool {
	if len(d.Entries) >= d.Size {
		return false // later registrations are only used to find the cluster
	}
	return slices.ContainsFunc(d.Entries, func(e Entry) bool { return shareNameOrURL(pairs(e.Value), pairs(value)) })
}

func shareNameOrURL(a, b []pair) bool {
	for _, x := range a {
		for _, y := range b {
			if x.name == y.name || sameURL(x.url, y.url) {
				return true
			}
		}
	}
	return false
}
