package confload

import (
	"net/netip"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// parseCertNames parses --cert-names. It rejects wildcards, because etcd would then accept a member's certificate from
// every address whose DNS name matches the wildcard.
func parseCertNames(list string) (names []string, err error) {
	for _, item := range settings.SplitList(list) {
		ip, err := netip.ParseAddr(item)
		name := strings.TrimSuffix(item, ".")
		switch {
		case err == nil && ip.Zone() == "" && !ip.IsUnspecified():
			names = append(names, ip.Unmap().String())
		case address.IsDNSName(name):
			names = append(names, strings.ToLower(name))
		default:
			return nil, exit.Usagef("--cert-names contains %q, which is neither a DNS name nor an IP address: give a name such as etcd.example.com, without a scheme, port or wildcard", item).About("cert-names")
		}
	}
	return names, nil
}
