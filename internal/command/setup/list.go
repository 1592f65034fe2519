package setup

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/joiner"
)

// listWarnings returns warnings about a list of hosts that is valid, but probably not what the operator meant. The
// parameter hosts is the value of --hosts, and the parameter listed holds the peer URLs derived from it.
func listWarnings(hosts string, listed []string, p joiner.Policy, bootstraps bool) (warnings []string) {
	if addresses := pastedAddresses(hosts); addresses != nil {
		return []string{fmt.Sprintf("--hosts looks like lines of ADDRESS NAME, but each word is read as a separate host, which makes %d hosts: run setup again with --hosts %s",
			len(listed), strings.Join(addresses, ","))}
	}
	switch {
	case p.Size == 2:
		warnings = append(warnings, "a cluster of 2 members stops if either of them fails, and cannot replace it: use 3 hosts")
	case p.Size > 0 && p.Size%2 == 0 && !p.Group: // in a group, the size is only a maximum
		warnings = append(warnings, fmt.Sprintf("a cluster of %d members survives no more failures than one of %d: use %[2]d or %d hosts", p.Size, p.Size-1, p.Size+1))
	}
	if bootstraps && len(listed) > 0 && !isListed(listed, p.PeerURLs) {
		warnings = append(warnings, fmt.Sprintf("this host, at %s, is not in the list, so despite --new it does not bootstrap the cluster, and waits for the others: if it should be an initial member, correct --hosts or --address, and run setup again", strings.Join(p.PeerURLs, ",")))
	}
	return warnings
}

// isListed reports whether the host with these peer URLs is in the list.
func isListed(listed, own []string) bool {
	return slices.ContainsFunc(own, func(url string) bool { return slices.Contains(listed, url) })
}

// pastedAddresses detects a list that was pasted from /etc/hosts, in which each address is followed by a name, and
// returns only the addresses. It returns nil for any other list.
func pastedAddresses(list string) (addresses []string) {
	hosts, err := address.ParseHosts(list)
	if err != nil || len(hosts) == strings.Count(list, ",")+1 { // only commas separate the entries
		return nil
	}
	afterAddress := false
	for _, h := range hosts {
		_, err := netip.ParseAddr(h.Host)
		isAddress := err == nil
		twoAddressesInARow := isAddress && afterAddress
		if h.Name != "" || twoAddressesInARow {
			return nil
		}
		if isAddress {
			addresses = append(addresses, h.Host)
		}
		afterAddress = isAddress
	}
	if 2*len(addresses) > len(hosts) {
		return nil
	}
	return addresses
}
