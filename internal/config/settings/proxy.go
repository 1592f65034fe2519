package settings

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func readPeerProxy(value string) (proxyenv.Mode, error) {
	switch mode := proxyenv.Mode(value); mode {
	case "", proxyenv.Auto, proxyenv.Yes, proxyenv.No:
		return mode, nil
	}
	return "", exit.Usagef("--peer-proxy=%s is not auto, yes or no", value).About("peer-proxy")
}

// ProxyFacts returns the URLs that an etcd with the configuration c dials. The caller must add that etcd's proxy
// variables.
func (s Settings) ProxyFacts(o joiner.Observation, c joiner.EtcdConfig) proxyenv.Facts {
	peers := slices.Clone(s.Policy.PeerURLs) // representative of members that join later
	for _, m := range o.Disk.Members {
		peers = append(peers, m.PeerURLs...)
	}
	for _, p := range c.InitialCluster {
		peers = append(peers, p.URLs...)
	}
	slices.Sort(peers)
	return proxyenv.Facts{Mode: s.PeerProxy, Peers: slices.Compact(peers), Gateway: proxyenv.Gateway(SplitList(s.EtcdConf.Get("listen-client-urls")))}
}
