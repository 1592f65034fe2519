package host

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/joiner"
)

// InspectFirewall returns the firewall rules that block other hosts from reaching this host's etcd. members may be
// nil.
func InspectFirewall(ctx context.Context, s settings.Settings, members []joiner.Member) []firewall.Finding {
	if !firewall.IsReadable() {
		return nil
	}
	listens := slices.Concat(PeerListenURLs(s), listenURLs(s, "listen-client-urls", s.OwnClientURLs), listenURLs(s, "listen-client-http-urls", nil))
	return firewall.Runner(firewall.Exec).Inspect(ctx, firewall.TrafficOf(ctx, listens, s.Policy.PeerURLs, peersToAdmit(s, members)))
}

// peersToAdmit returns the peer URLs that the firewall must admit. It takes them from members, from --hosts or from
// the data directory, in that order of preference. The peers must be known, because otherwise a rule for an unrelated
// network, such as podman's, would be mistaken for one that admits them.
func peersToAdmit(s settings.Settings, members []joiner.Member) (urls []string) {
	switch {
	case len(members) > 0:
	case len(s.Sources.Listed) > 0:
		return s.Sources.Listed
	case s.Policy.DataDir != "":
		disk, _ := datadir.Read(s.Policy.DataDir, s.Policy.WALDir) // unreadable data simply lists no members
		members = disk.Members
	}
	for _, m := range members {
		urls = append(urls, m.PeerURLs...)
	}
	return urls
}

// PeerListenURLs returns the URLs at which this host's etcd listens for other members.
func PeerListenURLs(s settings.Settings) []string {
	return listenURLs(s, "listen-peer-urls", s.Policy.PeerURLs)
}

// listenURLs returns the URLs in one of etcd's listen flags. If the flag's value is unknown, it returns the advertised
// URLs instead.
func listenURLs(s settings.Settings, flag string, advertised []string) []string {
	return strings.Split(cmp.Or(s.EtcdConf.Get(flag), strings.Join(advertised, ",")), ",")
}
