package start

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// proxyCheck is the latest result of Destination.CheckProxy.
type proxyCheck struct {
	peerURLs []string
	at       time.Time
	isGuess  bool
	err      error
}

// addProxyFacts adds a fault if this host's etcd could not fetch the member list, because its proxy does not reach the
// running members. An etcd with data does not need that list to start, and neither does one that bootstraps a cluster.
func (st *Start) addProxyFacts(ctx context.Context, o *joiner.Observation) {
	s := st.host.Settings()
	var urls []string
	for _, m := range o.Peers(s.Policy) {
		urls = append(urls, m.PeerURLs...)
	}
	if o.Disk.State != joiner.DiskFresh || len(urls) == 0 {
		return
	}

	c := &st.proxyCheck
	if !slices.Equal(c.peerURLs, urls) || time.Since(c.at) >= host.PeerProbeInterval {
		c.isGuess, c.err = st.to.CheckProxy(ctx, s, urls)
		c.peerURLs, c.at = urls, time.Now()
	}

	switch {
	case c.err == nil:
	case c.isGuess:
		o.Preflight.MayNotStart = true
		st.host.WarnOnce("proxy", c.err.Error()+
			" (otherwise this host joins as a learner if it can, and needs elastic-etcd promote once etcd runs)")
	default:
		fault := joiner.Fault{What: "its environment", Wrong: c.err.Error(), Passing: true}
		o.Preflight.Unstartable = append(slices.Clip(o.Preflight.Unstartable), fault)
	}
}
