package raftsim

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// nextMinor is the next minor version of etcd, which some hosts have installed. The simulation applies the same
// membership rules to them as to the other hosts.
var nextMinor = joiner.Version{Major: minor.Major, Minor: minor.Minor + 1}

// installedEtcd returns the minor version and the release of the etcd that is installed on a host. A server keeps
// running the version with which it started.
func (c *Cluster) installedEtcd(url string) (v joiner.Version, of string) {
	if c.upgraded[url] {
		return nextMinor, nextMinor.String() + ".99"
	}
	return minor, release
}

// version returns the cluster version. etcd raises it permanently once all members run the next minor version.
func (c *Cluster) version() joiner.Version {
	if leader := c.leader(); !c.versionRaised && len(c.upgraded) > 0 && leader != nil {
		c.versionRaised = !slices.ContainsFunc(leader.memberList(), func(m joiner.Member) bool {
			s := c.byID(uint64(m.ID))
			return s == nil || !s.isAnswering() || s.version != nextMinor
		})
	}
	if c.versionRaised {
		return nextMinor
	}
	return minor
}

// upgrade installs the next minor version of etcd on this host and reboots it, if upgrade-check allows that.
func (h *host) upgrade() {
	o, err := h.Observe(h.ctx)
	must(err)
	o.EtcdVersion = nextMinor
	o.EtcdRelease = joiner.Release{Version: nextMinor, Patch: 99}
	plan := joiner.DecideUpgrade(h.policy, o)
	h.logPlan(plan, nil)
	h.onDecision(joiner.Decision{Plan: plan})
	if plan.Reason == joiner.UpgradeReady {
		h.c.upgraded[h.policy.PeerURLs[0]] = true
		h.reboot()
	}
}
