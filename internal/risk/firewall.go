package risk

import "github.com/sttts/elastic-etcd/joiner"

// closedPorts is about this host alone, because no other host can read its firewall.
func closedPorts(f Facts) (all []Risk) {
	self := f.members(func(m joiner.Member) bool { return m.ID == f.Status.Self })
	for _, finding := range f.Firewall {
		if finding.Unread == nil {
			all = append(all, about(self, FirewallClosed, Soon, finding.Problem(), finding.Remedy())...)
		}
	}
	return all
}
