package risk

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// formerMember is what decides how a host that has been a member starts afresh.
type formerMember struct {
	peers     statedir.Peers
	isCurrent bool // a timer has kept peers current

	hasHook, isFromSetup, isAdopted bool
}

func readFormerMember(s settings.Settings, config conffile.Host, peers statedir.Peers) formerMember {
	root := config.Root
	text, _ := boundedfile.Read(root + confwrite.Path) // a host may have only other files
	return formerMember{
		peers:       peers,
		isCurrent:   root == "" && host.TimerRecordsPeers(context.Background()), // the request has its own timeout
		hasHook:     config.For(s.Policy.Unit).Config.HasHook(),
		isFromSetup: confwrite.WrittenBy("setup", string(text)),
		isAdopted:   confwrite.WrittenBy("adopt", string(text)),
	}
}

const mayLackMembers = "no timer has kept this host's record of the members current"

// freshStart continues the words "to start with an empty cluster". It has no command if only the operator knows the
// hosts that may still run a member.
func freshStart(s settings.Settings, m formerMember) advice.Advice {
	hasList := s.Sources.InitialMembers != ""
	needsElasticEtcd := m.hasHook || s.IssuesCertificates() || (hasList && !m.isAdopted)

	switch {
	case s.Sources.HasToken:
		return advice.Of("give all hosts a new token")
	case m.isFromSetup && !m.hasHook && !s.Sources.IsWhenEmptyFlag:
		return freshStartBySetup(s, m)
	case s.Policy.WhenEmpty || (needsElasticEtcd && hasList):
		// If the list has several hosts, the line is safe even if the record of the members is outdated, because the
		// start asks all of them, and this host cannot form a quorum alone.
		return offer(s.Policy.FreshStartLine(), m.isCurrent || len(s.Sources.Listed) > 1)
	case needsElasticEtcd:
		return advice.Of("first list all hosts in --hosts or --initial-cluster, on each of them")
	case !m.isCurrent:
		return advice.Of("use detach --new, and list in its --hosts all hosts that may have a member, because %s",
			mayLackMembers)
	}
	return onEachHost(advice.Of("`elastic-etcd detach --new --yes && systemctl start --no-block %s`", s.Policy.Unit))
}

func onEachHost(line advice.Advice) advice.Advice {
	return advice.Of("run on each host: %s", line.On(advice.EachHost).If(advice.FreshStart))
}

// offer returns the advice to run a line that bootstraps a new cluster. If this host may not know all members, the
// advice tells the operator to make sure first that none of them runs.
func offer(line advice.Advice, knowsMembers bool) advice.Advice {
	if knowsMembers {
		return onEachHost(line)
	}
	return advice.Of("make sure that no other host runs a member, because %s, and only then run: %s",
		mayLackMembers, line.On(advice.EachHost).If(advice.AsStated))
}

// freshStartBySetup lists the last members, because the hosts' own lists may differ, or name hosts that are gone.
func freshStartBySetup(s settings.Settings, m formerMember) advice.Advice {
	hosts := lastHosts(s, m.peers)
	if hosts == s.Sources.InitialMembers {
		return offer(s.Policy.FreshStartLine(), m.isCurrent)
	}

	args := []string{hosts}
	if s.SecretMode == settings.SecretSigns {
		args = append(args, "--signing-secret-file", confwrite.SecretPath)
	}
	return offer(advice.Of("`elastic-etcd setup --no-block --hosts %s && %s`",
		advice.Args(args...), s.Policy.FreshStartCommand()), m.isCurrent)
}

// lastHosts returns the recorded members as a value of --hosts.
//
// While a cluster grows, as after a restore, each host has recorded other members, and would bootstrap a cluster of its own
// with them. The configured list is then preferred if it has them all, because it is the same on all hosts.
func lastHosts(s settings.Settings, peers statedir.Peers) string {
	isListed := func(url string) bool { return slices.Contains(s.Sources.Listed, url) }
	listHasAll := len(peers.Unlisted) == 0 && slices.ContainsFunc(s.Policy.PeerURLs, isListed)
	isFromHosts := !strings.Contains(s.Sources.InitialMembers, "://")
	if peers.HasRoom && listHasAll && isFromHosts {
		return s.Sources.InitialMembers
	}

	members := peers.Members
	if len(members) == 0 { // a stored record may lack Members
		for _, peerURL := range slices.Concat(peers.Listed, peers.Unlisted, s.Policy.PeerURLs) {
			members = append(members, "="+peerURL)
		}
		members = slices.Compact(slices.Sorted(slices.Values(members)))
	}

	var entries []string
	for _, member := range members {
		name, peerURL, _ := strings.Cut(member, "=")
		if u, err := url.Parse(peerURL); err == nil {
			entries = append(entries, hostsEntry(name, u))
		}
	}
	return strings.Join(entries, ",")
}

// hostsEntry leaves out the port and the name if they are the defaults.
func hostsEntry(name string, peerURL *url.URL) string {
	entry := peerURL.Hostname()
	if port := peerURL.Port(); port != strconv.Itoa(address.PeerPort) {
		entry = net.JoinHostPort(entry, port)
	}

	hosts, err := address.ParseHosts(entry)
	hasDefaultName := err == nil && hosts[0].MemberName() == name
	if name == "" || hasDefaultName {
		return entry
	}
	return name + "=" + entry
}
