package setup

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/joiner"
)

// listWarnings returns what is probably a mistake in a list of hosts that is valid. hosts is the text
// of --hosts, and listed are the peer URLs that follow from it.
func listWarnings(hosts string, listed []string, p joiner.Policy, founds bool) (warnings []string) {
	if addresses := pastedAddresses(hosts); addresses != nil {
		return []string{fmt.Sprintf("--hosts looks like lines of ADDRESS NAME, but each word counts as a host of its own, so there are %d: run setup again with --hosts %s",
			len(listed), strings.Join(addresses, ","))}
	}
	switch {
	case p.Size == 2:
		warnings = append(warnings, "a cluster of 2 members stops if either of them fails, and cannot replace it: use 3 hosts")
	case p.Size > 0 && p.Size%2 == 0 && !p.Group: // for a group, it is a maximum
		warnings = append(warnings, fmt.Sprintf("a cluster of %d members survives no more failures than one of %d: use %[2]d or %d hosts", p.Size, p.Size-1, p.Size+1))
	}
	if founds && len(listed) > 0 && !isListed(listed, p.PeerURLs) {
		warnings = append(warnings, fmt.Sprintf("this host, at %s, is not in the list, so it founds nothing despite --new, and waits for the others: if it is a founder, correct --hosts or --address, and run setup again", strings.Join(p.PeerURLs, ",")))
	}
	return warnings
}

// isListed reports whether the host with these peer URLs is in the list.
func isListed(listed, own []string) bool {
	return slices.ContainsFunc(own, func(url string) bool { return slices.Contains(listed, url) })
}

// pastedAddresses returns the addresses in a list in which each has a name beside it, as in
// /etc/hosts. It returns nil for any other list.
func pastedAddresses(list string) (addresses []string) {
	hosts, err := address.ParseHosts(list)
	if err != nil || len(hosts) == strings.Count(list, ",")+1 { // only commas separate the entries
		return nil
	}
	afterAddress := false
	for _, h := range hosts {
		_, err := netip.ParseAddr(h.Host)
		isAddress := err == nil
		if h.Name != "" || (isAddress && afterAddress) {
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
