package confload

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// hostsInSRV returns the hosts in the records of --discovery-srv, among which a new host finds itself. A member does not
// ask, because it keeps its peer URL. Errors are left to the decision, which reads the same records.
func (f facts) hostsInSRV(ctx context.Context) []address.Host {
	o := f.Options.Sources
	hasOtherPlace := len(f.knownHosts)+len(f.explicitHosts) > 0 || f.past.isReachable()
	if o.SRVDomain == "" || hasOtherPlace {
		return nil
	}

	records, err := discovery.NewSRV(discovery.SRVConfig{Domain: o.SRVDomain, Service: o.SRVName, Server: o.SRVServer})
	if err != nil {
		return nil
	}
	return f.hostsOf(ctx, strings.Join(records.Hint(ctx).PeerURLs, ","))
}

// entryInSRV returns the record that leads to this host. Its member is named after its target, as on the other hosts.
func (f facts) entryInSRV(own netip.Addr) (entry address.Host, found bool) {
	candidates := filter.Drop(f.srvHosts, func(h address.Host) bool { return f.leadsElsewhere(h, own) })
	i := address.Entry(candidates, own, f.Options.Name)
	if i < 0 {
		return entry, false
	}

	entry = candidates[i]
	if f.etcd.ExplicitValue("name") == "" {
		entry.Name = entry.Host
	}
	return entry, true
}

// checkSRVEntry returns an error if this host has got its record since the run began, so that a new run uses it.
func (f facts) checkSRVEntry(self identity) error {
	if _, wasFound := f.entryInSRV(self.address); wasFound {
		return nil
	}

	f.srvHosts = f.hostsInSRV(context.Background()) // the lookups have their own timeouts
	if now := f.entry(self.address); !now.SamePlace(self.entry) {
		return fmt.Errorf("this run began with the address %s, but an SRV record now lists this host as %s",
			self.entry.Host, now.Host)
	}
	return nil
}

// leadsElsewhere reports whether a name has the address of another host. If it has this host's too, each of these hosts
// would start as the same member.
func (f facts) leadsElsewhere(h address.Host, own netip.Addr) bool {
	return slices.ContainsFunc(h.Addrs, func(ip netip.Addr) bool {
		isOwn := ip.IsLoopback() || ip == own || f.machine.Has(ip)
		return ip.Is4() == own.Is4() && !isOwn
	})
}
