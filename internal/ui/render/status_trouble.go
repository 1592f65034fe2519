package render

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// trouble is what is wrong with a cluster that has a quorum. Without one, the command's error says that.
type trouble struct {
	verdicts []string // for what the count of healthy voters would hide
	causes   []string // only those that the table does not show
	steps    []advice.Advice
}

func (t *trouble) add(cause string, steps ...advice.Advice) {
	t.causes = append(t.causes, cause)
	t.steps = append(t.steps, steps...)
}

// trouble begins with what hurts the clients, and then with what this host can do.
func (ss StatusScreen) trouble() (t trouble) {
	s, host := ss.Status, ss.Extras.Host
	if !s.Quorum {
		return t
	}

	if isOutOfSpace(s) {
		t.steps = []advice.Advice{
			advice.Of("discard old revisions, which keeps all current keys: `elastic-etcd maintain --nospace`"),
			advice.Of("if that frees too little, raise the quota: %s",
				advice.Line(clusterconf.RaiseCommand(s.Cluster.Members))),
		}
	}

	isMissing := func(m joiner.Member) bool { return !m.Learner && !s.IsHealthy(m) }
	missing := filter.Keep(rollout.ByName(s.Cluster.Members), isMissing)
	down := filter.Keep(missing, func(m joiner.Member) bool { return m.Health.Reached == "" })
	isOwn := func(m joiner.Member) bool { return m.ID == s.Self }
	isDownHere := slices.ContainsFunc(down, isOwn)

	own := StartFaults{Unmounted: s.Unmounted, IsDamaged: ss.isDamaged(), Member: s.Self}
	if isDownHere {
		own.FullDisk, own.Mistakes = host.FullDisk, ss.Extras.Faults.Mistakes
	}
	hasStart := t.addStartFaults(own, host)
	if hasStart {
		down = filter.Drop(down, isOwn)
	}

	ss.addExpired(&t)
	down = filter.Drop(down, func(m joiner.Member) bool { return ss.hasExpired(m.ID) })

	if mayBePlanned := ss.Extras.Rollout != nil || lockLine(s.Cluster, onScreen) != nil; mayBePlanned {
		return t
	}

	diagnose := advice.Of("to see what happened, run: `elastic-etcd doctor`")
	cutOff := filter.Keep(missing, ss.isCutOff)
	if len(cutOff) > 0 {
		t.add(fmt.Sprintf("etcd runs on %s, but has no connection to the leader.", ss.names(cutOff)),
			advice.Of("open TCP port %s between %s and the other members, in each host's firewall and in the network.",
				peerPorts(s.Cluster), ss.names(cutOff)))
	}

	if len(down)+len(cutOff) > 0 {
		t.steps = append(t.steps, DownSteps(s, host, down, diagnose)...)
	}
	return t
}

// isDamaged reports whether this host's data is damaged. It also requires that its member is down, because the data of
// an etcd that is creating its files looks damaged for a moment.
func (ss StatusScreen) isDamaged() bool {
	s := ss.Status
	return s.Quorum && s.Data == joiner.OwnDamaged && s.Self != 0 && !s.IsHealthy(s.Own()) && s.Own().Health.Reached == ""
}

// isCutOff reports whether a member answers this host, while the leader has no connection to it.
func (ss StatusScreen) isCutOff(m joiner.Member) bool {
	c := ss.Status.Cluster
	lacksConnection := slices.ContainsFunc(c.Members, func(leader joiner.Member) bool {
		return leader.ID == c.Leader && leader.Connections != nil && !leader.Connections[m.ID]
	})
	return m.Health.Reached != "" && m.Health.Stalled > 0 && lacksConnection
}

func (h HostSetup) startAgain(text string) advice.Advice {
	if h.Unit == "" {
		return advice.Of("%s.", text)
	}
	return advice.Of("%s: `systemctl start %s`", text, h.Unit)
}

func peerPorts(c joiner.Cluster) string {
	var ports []string
	for _, m := range c.Members {
		for _, raw := range m.PeerURLs {
			if u, err := url.Parse(raw); err == nil && u.Port() != "" {
				ports = append(ports, u.Port())
			}
		}
	}

	slices.Sort(ports)
	return cmp.Or(format.List(slices.Compact(ports)), "2380")
}
