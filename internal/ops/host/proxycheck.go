package host

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func (h *Host) addProxyFacts(ctx context.Context, o *joiner.Observation) {
	faults := h.proxyCheck.run(ctx, h.CheckProxy, h.Settings.Policy, *o)
	if h.GuessesProxy && len(faults) > 0 {
		o.Preflight.MayNotStart = true
		h.warnOnce("proxy", faults[0].Wrong+" (otherwise this host joins as a learner if it can, and needs elastic-etcd promote once etcd runs)")
		return
	}
	o.Preflight.Unstartable = slices.Concat(o.Preflight.Unstartable, faults)
}

// proxyCheck is the latest result of Host.CheckProxy.
type proxyCheck struct {
	faults   []joiner.Fault
	peerURLs []string
	at       time.Time
}

// run returns a fault if this host's etcd could not fetch the member list, because its proxy does not reach
// the running members. An etcd with data does not need that list to start, and neither does one that bootstraps a cluster.
func (c *proxyCheck) run(ctx context.Context, check func(context.Context, []string) error, p joiner.Policy, o joiner.Observation) []joiner.Fault {
	var urls []string
	for _, m := range o.Peers(p) {
		urls = append(urls, m.PeerURLs...)
	}

	if check == nil || o.Disk.State != joiner.DiskFresh || len(urls) == 0 {
		return nil
	}

	if slices.Equal(c.peerURLs, urls) && time.Since(c.at) < peerProbeInterval {
		return c.faults
	}

	var faults []joiner.Fault
	if err := check(ctx, urls); err != nil {
		faults = append(faults, joiner.Fault{What: "its environment", Wrong: err.Error(), Passing: true})
	}

	*c = proxyCheck{faults, urls, time.Now()}
	return faults
}
