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
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Obstacles probes the other members that this host's data lists, and says what its etcd is waiting for. It
// returns "" if that is unknown.
func Obstacles(ctx context.Context, s settings.Settings) string {
	disk, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir)
	if err != nil {
		return ""
	}

	cas, err := secret.ReadFile(SecretPath)
	secretWasReplaced := err == nil && len(s.CAs) > 0 && cas.ByID(s.CAs[0].ID) == nil
	if secretWasReplaced { // s was loaded before this run installed the new secret
		s.ClientTLS, s.PeerTLS = cas.ClientTLS(secret.Admin()), cas.ClientTLS(secret.Member())
	}

	api, err := etcdapi.New(etcdapi.Config{
		ClientPort: s.ClientPort,
		Client:     s.Client,
		Peer:       s.Peer,
		ClientTLS:  s.ClientTLS,
		PeerTLS:    s.PeerTLS,
		Own:        s.Policy.PeerURLs,
	})
	if err != nil {
		return ""
	}
	defer api.Close()

	others := filter.Drop(disk.Members, func(m joiner.Member) bool { return m.ID == disk.MemberID || len(m.PeerURLs) == 0 })
	// The client port shows whether a host is up. Initial members have not published their client URLs yet, so
	// derive them from the peer URLs.
	for i, m := range others {
		if peer, err := url.Parse(m.PeerURLs[0]); err == nil {
			others[i].ClientURLs = []string{address.URL(peer.Scheme, peer.Hostname(), s.ClientPort)}
		}
	}

	bootstrapping := datadir.Unformed(s.Policy.DataDir, s.Policy.WALDir) == nil
	causes := obstacles(disk.ClusterID, others, api.Survey(ctx, others, etcdapi.Where{}), bootstrapping)
	return waitingText(disk, causes)
}

// otherSecrets says which of the listed hosts wait to bootstrap with another secret, or returns "". Their etcd does not
// run yet, so no certificate shows that.
func otherSecrets(ctx context.Context, s settings.Settings) string {
	var hosts []string
	for _, u := range peerport.FindOtherSecrets(ctx, s.SigningKeys(), listedURLs(ctx, s.Sources)) {
		hosts = append(hosts, hostOf(u))
	}

	switch len(hosts) {
	case 0:
		return ""
	case 1:
		return hosts[0] + " has another secret than this host"
	}
	return format.List(hosts) + " have another secret than this host"
}

// waitingText mentions a majority only if members are missing for one. A host that joins waits for the leader's data.
func waitingText(d joiner.Disk, causes string) string {
	switch {
	case !listsVoter(d.Members, d.MemberID):
		return strings.TrimSpace("etcd is running, and joining the cluster. " + causes)
	case causes == "":
		return ""
	}
	return "etcd is running, and waiting for a majority of the members. " + causes
}

// obstacles describes the problem with each of the other members. Members with the same problem share a sentence.
func obstacles(cluster joiner.ID, others []joiner.Member, seen []joiner.Sighting, bootstrapping bool) string {
	var causes []string
	hosts := map[string][]string{}
	for _, m := range others {
		peer, err := url.Parse(m.PeerURLs[0])
		if err != nil {
			continue
		}
		cause := obstacle(cluster, peer.Port(), sightingAt(seen, m.PeerURLs), sightingAt(seen, m.ClientURLs), bootstrapping)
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

// sightingAt returns the probe result for one of the URLs, or nil if the port refused the connection.
func sightingAt(seen []joiner.Sighting, urls []string) *joiner.Sighting {
	if i := slices.IndexFunc(seen, func(s joiner.Sighting) bool { return slices.Contains(urls, s.URL) }); i >= 0 {
		return &seen[i]
	}
	return nil
}

// obstacle explains what the probes of one member's peer port and client port mean. It returns "" if the member
// answers and belongs to this cluster.
func obstacle(cluster joiner.ID, port string, peer, client *joiner.Sighting, bootstrapping bool) string {
	refused := peer == nil
	dropped := peer != nil && peer.Unreached
	etcdRuns := client != nil && !client.Unreached
	hostIsUp := client == nil || etcdRuns
	rejectedByFirewall := refused && etcdRuns
	droppedByFirewall := dropped && hostIsUp
	switch {
	case rejectedByFirewall || droppedByFirewall:
		return fmt.Sprintf("the host is up, but port %s is closed: open it in the firewall", port)
	case dropped:
		return fmt.Sprintf("nothing answers: check that the address in --hosts is right, that the host is up, and that no firewall blocks port %s", port)
	case refused && bootstrapping:
		return fmt.Sprintf("nothing listens at port %s yet: run setup with --new on every initial member, "+
			"because a host that was set up without --new waits for an existing cluster; "+
			"if setup has failed there, as it does with another secret, follow what it has printed", port)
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
		return fmt.Sprintf("etcd belongs to another cluster, whose members are %s: "+
			"if the hosts were given different --hosts, run setup again on the host that has the wrong list", strings.Join(urls, ", "))
	}

	return ""
}
