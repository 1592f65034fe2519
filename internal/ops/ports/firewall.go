package ports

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

// HealthCheckURLs returns the URLs at which etcd can answer the health check of a group. They exclude https, because
// a load balancer has no client certificate.
func HealthCheckURLs(s settings.Settings) []string {
	notPlain := func(url string) bool { return !strings.HasPrefix(url, "http://") }
	return slices.DeleteFunc(settings.SplitList(s.EtcdConf.Get("listen-metrics-urls")), notPlain)
}

// HealthCheckWarnings returns a warning for each firewall that blocks the health check of this host's group. The address
// of the checker is unknown, so a rule that admits any network counts as admitting it.
func HealthCheckWarnings(ctx context.Context, s settings.Settings) (warnings []string) {
	if !s.Policy.Group || !firewall.IsReadable() {
		return nil
	}
	for _, f := range firewall.Runner(firewall.Exec).Inspect(ctx, firewall.TrafficOf(ctx, HealthCheckURLs(s), s.Policy.PeerURLs, nil)) {
		warnings = append(warnings, f.HealthCheckWarning())
	}
	return warnings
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
