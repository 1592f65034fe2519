package host

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/internal/firewall"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// InspectFirewall returns what keeps other hosts from this host's etcd. Those are the hosts of the
// members, or without any, those of --hosts.
func InspectFirewall(ctx context.Context, s settings.Settings, members []joiner.Member) []firewall.Finding {
	if !firewall.IsReadable() {
		return nil
	}
	var peers []string
	for _, m := range members {
		peers = append(peers, m.PeerURLs...)
	}
	for _, source := range s.Sources.Hints {
		if list, static := source.(*discovery.Static); static && len(members) == 0 {
			peers = append(peers, list.Hint(ctx).PeerURLs...)
		}
	}
	listens := slices.Concat(PeerListenURLs(s), listenURLs(s, "listen-client-urls", s.OwnClientURLs), listenURLs(s, "listen-client-http-urls", nil))
	return firewall.Runner(firewall.Exec).Inspect(ctx, firewall.TrafficOf(ctx, listens, s.Policy.PeerURLs, peers))
}

// PeerListenURLs returns the URLs at which this host's etcd listens for other members.
func PeerListenURLs(s settings.Settings) []string {
	return listenURLs(s, "listen-peer-urls", s.Policy.PeerURLs)
}

// listenURLs returns the URLs in a setting of etcd. If that is unknown, the advertised ones stand in.
func listenURLs(s settings.Settings, flag string, advertised []string) []string {
	return strings.Split(cmp.Or(s.EtcdConf.Get(flag), strings.Join(advertised, ",")), ",")
}
