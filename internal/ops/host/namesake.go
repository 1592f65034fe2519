package host

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// memberOfOtherMachine returns Observation.RunsElsewhere.
//
// That is the member whose peer URLs a host without data has in its settings, although it runs on another machine, as
// when the settings were copied from there.
func (sc *Scanner) memberOfOtherMachine(ctx context.Context, o joiner.Observation) joiner.ID {
	isDenied := o.Disk.Unread != "" && sc.settings.Policy.DataDir != "" // only commands that change nothing get this far
	staysWithData := o.Disk.State == joiner.DiskData && o.SelfRepair == nil
	if staysWithData || isDenied || sc.settings.ActsFromElsewhere {
		return 0
	}

	s, _ := joiner.StatusOf(sc.settings.Policy, o)
	m := s.Own()
	if !m.Started() {
		return 0
	}

	machine, _ := address.ThisMachine() // without the interfaces, only loopback addresses are this machine's
	if holdsPeerAddress(ctx, machine, m) {
		return 0
	}

	// Behind NAT, or if its name leads to a loopback address, a member listens at another address than it advertises.
	listeners := strings.Split(sc.settings.EtcdConf.Get("listen-peer-urls"), ",")
	ports := localPorts(ctx, machine, slices.Concat(m.PeerURLs, listeners))
	if sc.api.Probes.ListensAt(ctx, s.Cluster.ID, m, ports) {
		return 0
	}
	return m.ID
}

// holdsPeerAddress reports whether the other members reach m at this machine. Every machine has the loopback
// addresses, so those count only in a cluster on one machine.
func holdsPeerAddress(ctx context.Context, machine address.Machine, m joiner.Member) bool {
	urls := filter.Drop(m.PeerURLs, joiner.Loopback)
	isHeld := func(a netip.Addr) bool { return !a.IsLoopback() && machine.Has(a) }
	leadsHere := func(url string) bool { return slices.ContainsFunc(addressesOf(ctx, url), isHeld) }
	return len(urls) == 0 || slices.ContainsFunc(urls, leadsHere)
}

// addressesOf resolves the host of a URL. It returns nil if that fails.
func addressesOf(ctx context.Context, rawURL string) []netip.Addr {
	u, err := url.Parse(rawURL)
	if err != nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()

	addrs, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", u.Hostname())
	for i, a := range addrs {
		addrs[i] = a.Unmap()
	}
	return addrs
}

// localPorts combines each address of this machine with the port of each URL.
func localPorts(ctx context.Context, machine address.Machine, urls []string) (hostPorts []string) {
	for _, rawURL := range urls {
		u, err := url.Parse(rawURL)
		if err != nil || u.Port() == "" {
			continue
		}

		loopbacks := filter.Keep(addressesOf(ctx, rawURL), netip.Addr.IsLoopback)
		for _, a := range slices.Concat(machine.Addrs(), loopbacks) {
			hostPorts = append(hostPorts, net.JoinHostPort(a.String(), u.Port()))
		}
	}

	slices.Sort(hostPorts)
	return slices.Compact(hostPorts)
}
