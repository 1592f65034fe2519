package setup

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/joiner"
)

// Obstacles asks the other members in this host's data why its etcd has no quorum with them. It
// returns "" if it cannot tell.
func Obstacles(ctx context.Context, s settings.Settings) string {
	disk, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir)
	if err != nil {
		return ""
	}
	cas, err := secret.ReadFile(SecretPath)
	if replaced := err == nil && len(s.CAs) > 0 && cas.ByID(s.CAs[0].ID) == nil; replaced { // s is from before this run
		s.ClientTLS, s.PeerTLS = cas.ClientTLS(secret.Admin()), cas.ClientTLS(secret.Member())
	}
	api, err := etcdapi.New(etcdapi.Config{ClientPort: s.ClientPort, Client: s.Client, Peer: s.Peer, ClientTLS: s.ClientTLS, PeerTLS: s.PeerTLS, Own: s.Policy.PeerURLs})
	if err != nil {
		return ""
	}
	defer api.Close()
	others := slices.DeleteFunc(slices.Clone(disk.Members), func(m joiner.Member) bool { return m.ID == disk.MemberID || len(m.PeerURLs) == 0 })
	for i, m := range others { // a client port shows whether the host is up, and founders have published none yet
		if peer, err := url.Parse(m.PeerURLs[0]); err == nil {
			others[i].ClientURLs = []string{address.URL(peer.Scheme, peer.Hostname(), s.ClientPort)}
		}
	}
	founding := datadir.Unformed(s.Policy.DataDir, s.Policy.WALDir) == nil
	return obstacles(disk.ClusterID, others, api.Survey(ctx, others, etcdapi.Where{}), founding)
}

// obstacles names the cause for each of the other members, and joins those with the same cause.
func obstacles(cluster joiner.ID, others []joiner.Member, seen []joiner.Sighting, founding bool) string {
	var causes []string
	hosts := map[string][]string{}
	for _, m := range others {
		peer, err := url.Parse(m.PeerURLs[0])
		if err != nil {
			continue
		}
		cause := obstacle(cluster, peer.Port(), sightingAt(seen, m.PeerURLs), sightingAt(seen, m.ClientURLs), founding)
		if cause == "" {
			continue
		}
		if hosts[cause] == nil {
			causes = append(causes, cause)
		}
		hosts[cause] = append(hosts[cause], peer.Hostname())
	}
	for i, cause := range causes {
		slices.Sort(hosts[cause])
		causes[i] = "At " + strings.Join(hosts[cause], " and ") + ", " + cause + "."
	}
	slices.Sort(causes)
	return strings.Join(causes, " ")
}

// sightingAt returns nil for a port that refuses connections.
func sightingAt(seen []joiner.Sighting, urls []string) *joiner.Sighting {
	if i := slices.IndexFunc(seen, func(s joiner.Sighting) bool { return slices.Contains(urls, s.URL) }); i >= 0 {
		return &seen[i]
	}
	return nil
}

// obstacle explains what is at the peer port and the client port of one member. It returns "" if
// that member answers as one of this cluster.
func obstacle(cluster joiner.ID, port string, peer, client *joiner.Sighting, founding bool) string {
	refused := peer == nil
	dropped := peer != nil && peer.Unreached
	etcdRuns := client != nil && !client.Unreached
	hostIsUp := client == nil || etcdRuns
	switch {
	case (refused && etcdRuns) || (dropped && hostIsUp):
		return fmt.Sprintf("the host is up, but port %s is closed: open it in the firewall", port)
	case dropped:
		return fmt.Sprintf("nothing answers: check that address in --hosts, that the host is up, and that no firewall closes port %s", port)
	case refused && founding:
		return fmt.Sprintf("nothing listens at port %s yet: each founder needs setup with --new, and a host that was set up without --new only waits", port)
	case refused:
		return fmt.Sprintf("nothing listens at port %s: start etcd there", port)
	case peer.Denied == joiner.TLSFailed:
		return fmt.Sprintf("TLS fails (%s): if the secrets differ, run setup again on the host that has the wrong one", peer.Error)
	case peer.Cluster == 0:
		return fmt.Sprintf("port %s does not answer as etcd does (%s)", port, peer.Error)
	case peer.Cluster != cluster:
		var urls []string
		for _, m := range peer.Members {
			urls = append(urls, m.PeerURLs...)
		}
		slices.Sort(urls)
		return fmt.Sprintf("etcd belongs to another cluster, of %s: if the lists of --hosts differ, run setup again on the host that has the wrong one", strings.Join(urls, ", "))
	}
	return ""
}
