package recover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// ownCluster returns the cluster of this host's data, if it has a quorum.
func ownCluster(o joiner.Observation) (joiner.Cluster, bool) {
	for _, c := range o.Clusters {
		if c.ID == o.Disk.ClusterID {
			return c, true
		}
	}
	return joiner.Cluster{}, false
}

// ownViews returns the answers from members of this host's cluster that no quorum has confirmed.
func ownViews(o joiner.Observation) []joiner.View {
	return filter.Keep(o.Views, func(v joiner.View) bool { return v.ClusterID == o.Disk.ClusterID })
}

// checkMayStop refuses unless this host's etcd is stopped, or runs in its unit and is known to have no quorum.
func checkMayStop(o joiner.Observation, unitIsUp bool) error {
	_, confirmed := ownCluster(o)
	views := ownViews(o)
	claimed := slices.ContainsFunc(views, func(v joiner.View) bool { return v.Claims })
	const stopIt = "if elastic-etcd status shows no quorum on any host, stop etcd yourself, and run the same command again"
	switch {
	case confirmed || claimed:
		return refuseQuorum(o.Disk.ClusterID)
	case !o.Disk.Running:
		return nil
	case len(views) == 0:
		return &recovery.Refusal{Reason: recovery.EtcdRuns, Hint: stopIt, Text: "etcd runs on this host but does not answer, so it may have a quorum"}
	case !unitIsUp:
		return &recovery.Refusal{Reason: recovery.EtcdRuns, Hint: stopIt, Text: "etcd runs on this host, but not in a systemd unit that this command knows"}
	}

	return nil
}

func refuseQuorum(cluster joiner.ID) error {
	return recovery.Refusal{
		Reason: recovery.QuorumAnswers,
		Text:   fmt.Sprintf("cluster %s has a quorum: no recovery is needed, and nothing was changed", cluster),
	}.WithHint(advice.Of("run `elastic-etcd status`, and start or replace the members that are down"))
}

// runningSurvivor describes the data of a running etcd well enough to check --lost against its members. The log cannot
// be read yet, so it assumes that the cluster has had a leader. The final plan checks that.
func runningSurvivor(o joiner.Observation) recovery.Survivor {
	const firstElectedTerm = 2
	s := recovery.Survivor{Format: recovery.Format, Cluster: o.Disk.ClusterID, Member: o.Disk.MemberID, LastTerm: firstElectedTerm}
	members := o.Disk.Members
	names := map[joiner.ID]string{}
	for _, v := range ownViews(o) {
		if len(members) == 0 { // etcd 2 has no database to read them from
			members = v.Members
		}
		for _, m := range v.Members { // etcd 3.4 does not store the name of a member that has joined in its database
			names[m.ID] = cmp.Or(names[m.ID], m.Name)
		}
	}

	for _, m := range members {
		m.Name = cmp.Or(names[m.ID], m.Name)
		s.Members = append(s.Members, recovery.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.Learner})
		if m.ID == s.Member {
			s.Name = m.Name
		}
	}

	return s
}

// preview describes a provisional plan to the operator who has to agree to it.
type preview struct {
	recovery.Plan
	found          findings
	isUnadopted    bool
	isAdoptedAlone bool
}

func (p preview) outcome() string {
	return fmt.Sprintf("starts again with %s, on this host, as its only member", cmp.Or(p.Chosen.Name, p.Chosen.Member.String()))
}

func (p preview) removed() (members []string) {
	for _, m := range p.Barred {
		members = append(members, cmp.Or(m.Name, m.ID.String())+" at "+strings.Join(m.PeerURLs, ", "))
	}
	return members
}

// lossLines returns the lines of one paragraph.
func (p preview) lossLines() []string {
	switch {
	case p.Chosen.Left != nil:
		return []string{"This member left the cluster when its host powered off. All writes since then are lost."}
	case p.MayLoseWrites():
		return []string{
			"Writes that they acknowledged without this member are lost. If it was down or cut off before",
			"they failed, look for a newer disk or snapshot first.",
		}
	}
	return []string{"No acknowledged write is lost."}
}

func (p preview) precautions() []string {
	all := []string{"Make sure that their hosts are off. If they are only unreachable, there will be two clusters."}
	if p.Chosen.Group {
		all = append(all, "Suspend the group's replacements first, or its health check may destroy this host.")
	}
	return all
}
