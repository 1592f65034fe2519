package setup

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// cause is what the start of etcd is waiting for. It is zero if that is unknown.
type cause struct {
	text     string
	form     *advice.Form // may be nil
	isUrgent bool         // see phase
}

// findObstacles probes the other members that this host's data lists, and says what its etcd is waiting for.
func findObstacles(ctx context.Context, s settings.Settings) cause {
	disk, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir)
	if err != nil {
		return cause{}
	}

	others := filter.Drop(disk.Members, func(m joiner.Member) bool { return m.ID == disk.MemberID || len(m.PeerURLs) == 0 })
	seen, err := survey(ctx, s, others)
	if err != nil {
		return cause{}
	}

	found := obstacles(disk.ClusterID, others, seen, disk.Unformed)
	return cause{text: waitingText(disk, found.String()), form: found.form(disk)}
}

// survey probes both ports of other hosts, and fills in their client URLs.
func survey(ctx context.Context, s settings.Settings, others []joiner.Member) ([]joiner.Sighting, error) {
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
		return nil, err
	}
	defer api.Close()

	// The client port shows whether a host is up. Initial members have not published their client URLs yet, so
	// derive them from the peer URLs.
	for i, m := range others {
		if peer, err := url.Parse(m.PeerURLs[0]); err == nil {
			others[i].ClientURLs = []string{address.URL(peer.Scheme, peer.Hostname(), s.ClientPort)}
		}
	}

	return api.Survey(ctx, others, etcdapi.Where{}), nil
}

// findAwaitedHosts says why other listed hosts give no proof that they are empty.
func findAwaitedHosts(ctx context.Context, s settings.Settings) cause {
	listed := filter.Drop(listedURLs(ctx, s.Sources), func(u string) bool { return slices.Contains(s.Policy.PeerURLs, u) })
	if hosts := new(peerport.Prover).Ask(ctx, s.SigningKeys(), listed).OtherSecrets; len(hosts) > 0 {
		return otherSecrets(hosts)
	}

	var others []joiner.Member
	for _, u := range listed {
		others = append(others, joiner.Member{PeerURLs: []string{u}})
	}
	seen, err := survey(ctx, s, others)
	if err != nil {
		return cause{}
	}
	return awaitedHosts(others, seen)
}

// otherSecrets names the hosts that wait to bootstrap with another secret. Their etcd does not run yet, so no certificate
// shows that.
func otherSecrets(peerURLs []string) cause {
	var hosts []string
	for _, u := range peerURLs {
		hosts = append(hosts, hostOf(u))
	}

	verb := " have"
	if len(hosts) == 1 {
		verb = " has"
	}
	verdict := format.List(hosts) + verb + " another secret than this host"
	const step = "press Ctrl-C. Copy the cluster's secret to the host that has the wrong one, " +
		"and run setup there again with that file"
	return cause{text: format.WithHint(verdict, step), isUrgent: true, form: &advice.Form{
		Verdict: verdict,
		Cause:   "Hosts with different secrets do not form a cluster.",
		Steps: []advice.Advice{
			advice.Text(step + "."),
			advice.Text("if that secret belongs to another cluster, correct the list of hosts."),
		},
	}}
}

// awaitedHosts describes the listed hosts whose peer port is closed. At an open one, elastic-etcd offers its proof.
func awaitedHosts(others []joiner.Member, seen []joiner.Sighting) cause {
	closed := filter.Keep(others, func(m joiner.Member) bool {
		at := sightingAt(seen, m.PeerURLs)
		return at == nil || at.Unreached
	})

	found := obstacles(0, closed, seen, true)
	if len(found) == 0 {
		return cause{}
	}

	const verdict = "The cluster starts once all listed hosts are set up"
	return cause{text: verdict + ". " + found.String(), form: found.formWith(verdict)}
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

// problem is what keeps etcd from reaching a member.
type problem struct {
	text string // for a log
	// A terminal gets these.
	what  string
	steps []string
}

// sharedProblem is a problem with the hosts that have it.
type sharedProblem struct {
	problem
	hosts []string
}

type problems []sharedProblem

func (p sharedProblem) at(text string) string {
	return "At " + strings.Join(p.hosts, " and ") + ", " + text + "."
}

func (ps problems) String() string {
	return format.Join(ps, " ", func(p sharedProblem) string { return p.at(p.text) })
}

func (ps problems) form(d joiner.Disk) *advice.Form {
	if !listsVoter(d.Members, d.MemberID) {
		return ps.formWith("etcd is running, but has not joined the cluster yet")
	}
	return ps.formWith("etcd is running, but lacks a majority of the members")
}

func (ps problems) formWith(verdict string) *advice.Form {
	if len(ps) == 0 {
		return nil
	}

	form := advice.Form{Verdict: verdict, Cause: format.Join(ps, " ", func(p sharedProblem) string { return p.at(p.what) })}
	for _, p := range ps {
		for _, step := range p.steps {
			form.Steps = append(form.Steps, advice.Of("on %s: %s.", format.List(p.hosts), step))
		}
	}
	return &form
}

// obstacles describes the problem with each of the other members. Members with the same problem share a sentence.
func obstacles(cluster joiner.ID, others []joiner.Member, seen []joiner.Sighting, bootstrapping bool) (all problems) {
	for _, m := range others {
		peer, err := url.Parse(m.PeerURLs[0])
		if err != nil {
			continue
		}
		atPeerPort, atClientPort := sightingAt(seen, m.PeerURLs), sightingAt(seen, m.ClientURLs)
		found := obstacle(cluster, peer.Port(), atPeerPort, atClientPort, bootstrapping)
		if found.text == "" {
			continue
		}

		i := slices.IndexFunc(all, func(p sharedProblem) bool { return p.text == found.text })
		if i < 0 {
			i, all = len(all), append(all, sharedProblem{problem: found})
		}
		all[i].hosts = append(all[i].hosts, peer.Hostname())
		slices.Sort(all[i].hosts)
	}

	slices.SortFunc(all, func(a, b sharedProblem) int { return strings.Compare(a.at(a.text), b.at(b.text)) })
	return all
}

// problemOf serves a problem whose text is the same in a log and at a terminal.
func problemOf(what, step string) problem { return problem{what + ": " + step, what, []string{step}} }

// sightingAt returns the probe result for one of the URLs, or nil if the port refused the connection.
func sightingAt(seen []joiner.Sighting, urls []string) *joiner.Sighting {
	if i := slices.IndexFunc(seen, func(s joiner.Sighting) bool { return slices.Contains(urls, s.URL) }); i >= 0 {
		return &seen[i]
	}
	return nil
}

// obstacle explains what the probes of one member's peer port and client port mean. It is zero if the member
// answers and belongs to this cluster.
func obstacle(cluster joiner.ID, port string, peer, client *joiner.Sighting, bootstrapping bool) problem {
	refused := peer == nil
	dropped := peer != nil && peer.Unreached
	etcdRuns := client != nil && !client.Unreached
	hostIsUp := client == nil || etcdRuns
	rejectedByFirewall := refused && etcdRuns
	droppedByFirewall := dropped && hostIsUp
	switch {
	case rejectedByFirewall || droppedByFirewall:
		return problemOf(fmt.Sprintf("the host is up, but port %s is closed", port), "open it in the firewall")
	case dropped:
		return problemOf("nothing answers",
			"check that the address in --hosts is right, that the host is up, and that no firewall blocks port "+port)
	case refused && bootstrapping:
		return unstartedProblem(port)
	case refused:
		return problemOf("nothing listens at port "+port, "start etcd there")
	case peer.Denied == joiner.TLSFailed:
		return problem{
			text: fmt.Sprintf("TLS fails (%s): "+
				"if the secrets differ, run setup again on the host that has the wrong one", peer.Error),
			what: "TLS fails, most likely because that host has another secret",
			steps: []string{"compare " + SecretPath + " with this host's. " +
				"Copy the right file to the host that has the wrong one, and run setup there again"},
		}
	case peer.Cluster == 0:
		what := fmt.Sprintf("port %s does not answer as etcd does", port)
		return problem{fmt.Sprintf("%s (%s)", what, peer.Error), what, []string{"check which program uses that port"}}
	case peer.Cluster != cluster:
		var urls []string
		for _, m := range peer.Members {
			urls = append(urls, m.PeerURLs...)
		}
		slices.Sort(urls)
		return problemOf("etcd belongs to another cluster, whose members are "+strings.Join(urls, ", "),
			"if the hosts were given different --hosts, run setup again on the host that has the wrong list")
	}

	return problem{}
}

// unstartedProblem describes an initial member whose etcd does not run. Whether setup has run there is unknown.
func unstartedProblem(port string) problem {
	return problem{
		text: fmt.Sprintf("nothing listens at port %s yet: run setup with --new on every initial member, "+
			"because a host that was set up without --new waits for an existing cluster; "+
			"if setup has failed or warned there, follow what it has printed", port),
		what: "etcd has not started",
		steps: []string{
			"if setup has not run there, or ran without --new, run it with --new",
			"if setup has failed or warned there, follow what it has printed",
		},
	}
}
