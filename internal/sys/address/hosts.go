// Package address parses the list of a cluster's hosts (--hosts), and chooses the IP address at which this host's etcd
// listens. Package confload derives the member's name and URLs from that address.
package address

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// PeerPort is etcd's default port for peers.
const PeerPort = 2380

// Host is an entry of the list.
type Host struct {
	Name  string // of its member, "" if the list gives none
	Host  string // an address or a DNS name
	Port  int    // the peer port
	Addrs []netip.Addr
	// OwnName is set if the entry is a name of this host, and other hosts may resolve it to addresses other than Addrs.
	OwnName bool
}

func (h Host) isAddress() bool {
	_, err := netip.ParseAddr(h.Host)
	return err == nil
}

// MemberName returns the member name from the list, which defaults to the host.
func (h Host) MemberName() string {
	switch {
	case h.Name != "":
		return h.Name
	case h.Port != PeerPort:
		return h.Host + "-" + strconv.Itoa(h.Port)
	}
	return h.Host
}

// SamePlace reports whether two entries are written with the same host and port.
func (h Host) SamePlace(other Host) bool { return h.Host == other.Host && h.Port == other.Port }

// URL returns the URL of a port of the host.
func URL(scheme, host string, port int) string {
	return scheme + "://" + net.JoinHostPort(host, strconv.Itoa(port))
}

// maxHosts is far above the size of any cluster.
const maxHosts = 64

// dnsName matches a host name. Its last label must not be a number, so that a mistyped address does not match.
var dnsName = lazyregexp.New(`^([a-z0-9_]([a-z0-9_-]*[a-z0-9])?\.)*[a-z0-9_-]*[a-z][a-z0-9_-]*$`)

// ParseHosts reads [NAME=]HOST[:PORT], separated by commas, blanks or line breaks.
func ParseHosts(list string) (hosts []Host, err error) {
	for entry := range strings.FieldsFuncSeq(format.OneLineList(list), func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		h, err := parseHost(entry)
		if err != nil && strings.Contains(entry, "#") { // systemd keeps it as a part of a variable's value
			return nil, errors.New("a comment (#) cannot follow a host: move it to a line of its own, above the list")
		}
		if err != nil {
			return nil, fmt.Errorf("%.80q %w", entry, err)
		}
		if slices.ContainsFunc(hosts, func(o Host) bool { return o.MemberName() == h.MemberName() || o.SamePlace(h) }) {
			return nil, fmt.Errorf("%.80q repeats the name or the address of another entry", entry)
		}
		hosts = append(hosts, h)
	}

	if len(hosts) == 0 || len(hosts) > maxHosts {
		return nil, fmt.Errorf("the list has %d hosts, but must have 1 to %d", len(hosts), maxHosts)
	}

	return hosts, nil
}

func parseHost(entry string) (Host, error) {
	h := Host{Host: entry, Port: PeerPort}
	if name, host, named := strings.Cut(entry, "="); named {
		if h.Name, h.Host = name, host; name == "" {
			return h, errors.New("has no name before its equals sign")
		}
	}

	if strings.Contains(h.Host, "/") {
		return h, errors.New("is a URL or a subnet: give an address or a DNS name, such as 10.0.0.1")
	}

	if host, port, err := net.SplitHostPort(h.Host); err == nil {
		if h.Port, err = strconv.Atoi(port); err != nil || h.Port < 1 || h.Port > 65535 {
			return h, errors.New("has no port from 1 to 65535 after its colon")
		}
		h.Host = host
	}

	if ip, err := netip.ParseAddr(strings.Trim(h.Host, "[]")); err == nil && !ip.IsUnspecified() && !ip.IsMulticast() && ip.Zone() == "" {
		h.Host, h.Addrs = ip.Unmap().String(), []netip.Addr{ip.Unmap()}
		return h, nil
	}

	if h.Host = strings.TrimSuffix(strings.ToLower(h.Host), "."); !dnsName().MatchString(h.Host) {
		return h, errors.New("is neither the address of a host nor a DNS name")
	}

	return h, nil
}

// Resolver looks up the addresses of a name. net.Resolver implements it.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// lookupTimeout bounds all lookups together.
const lookupTimeout = 2 * time.Second

// Resolve fills in the addresses of DNS names. A name that does not resolve has none.
func Resolve(ctx context.Context, r Resolver, hosts []Host) []Host {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	hosts = slices.Clone(hosts)
	var lookups sync.WaitGroup
	for i := range hosts {
		if h := &hosts[i]; h.Addrs == nil {
			lookups.Go(func() {
				found, _ := r.LookupNetIP(ctx, "ip", h.Host)
				for _, ip := range found {
					h.Addrs = append(h.Addrs, ip.Unmap())
				}
				slices.SortFunc(h.Addrs, netip.Addr.Compare) // IPv4 first
				h.Addrs = slices.Compact(h.Addrs)
			})
		}
	}

	lookups.Wait()
	return hosts
}

// Expand replaces each DNS name that stands for a group of hosts with its addresses, and reports whether it found such a
// name. A name stands for a group if it has several addresses, or if it is the only entry of the list. A host that several
// entries resolve to is listed once.
func Expand(hosts []Host) (all []Host, fleet bool) {
	for _, h := range hosts {
		mayBeGroup := h.hasSeveralHosts() || len(hosts) == 1
		isFleet := !h.isAddress() && h.Name == "" && mayBeGroup
		fleet = fleet || isFleet
		if !isFleet || h.OwnName {
			all = append(all, h)
			continue
		}
		for _, ip := range ofFirstFamily(h.Addrs) {
			one := Host{Host: ip.String(), Port: h.Port, Addrs: []netip.Addr{ip}}
			hasOwnEntry := slices.ContainsFunc(hosts, func(other Host) bool { return len(hosts) > 1 && other.isOnlyAt(ip, h.Port) })
			if !hasOwnEntry && !slices.ContainsFunc(all, one.SamePlace) {
				all = append(all, one)
			}
		}
	}

	return all, fleet
}

// hasSeveralHosts reports whether the entry resolves to the addresses of several hosts.
func (h Host) hasSeveralHosts() bool {
	return !h.OwnName && len(slices.DeleteFunc(ofFirstFamily(h.Addrs), netip.Addr.IsLoopback)) > 1
}

// isOnlyAt reports whether an entry stands for one host, which has this address and port.
func (h Host) isOnlyAt(ip netip.Addr, port int) bool {
	return h.Port == port && slices.Equal(ofFirstFamily(h.Addrs), []netip.Addr{ip})
}

// ofFirstFamily returns the IPv4 addresses of a sorted list, or all if it has none.
func ofFirstFamily(addrs []netip.Addr) []netip.Addr {
	return filter.Keep(addrs, func(ip netip.Addr) bool { return ip.Is4() == addrs[0].Is4() })
}
