package risk

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// mayBeStuck reports whether a member runs and is connected to the leader, but lacks log entries. If it has committed
// entries that the others have forgotten, it stays so, because raft never overwrites those. A disk that hangs looks the
// same from outside, so the operator has to tell the two apart.
func mayBeStuck(s joiner.Status, m joiner.Member) bool {
	isConnected := slices.ContainsFunc(s.Cluster.Members, func(other joiner.Member) bool {
		return other.ID == s.Cluster.Leader && other.Connections[m.ID]
	})
	isBehind := s.Cluster.ProgressUnknown == "" && !m.Health.Following && !m.Health.Receiving
	return m.Started() && m.Health.Reached != "" && isConnected && isBehind
}

func stuckAdvice(m joiner.Member, unit string) advice.Advice {
	return advice.Of("If %s does not catch up, check its disk and network. If those work, "+
		"and machines were reverted to snapshots, its log contradicts the cluster's. "+
		"To archive its data and join again, run there: %s",
		nameAndAddress(m), repairLine(unit, m.ID)).OnHosts(m.Name).If(advice.Reverted)
}

// OfStuckMembers returns the risks of members that accept no log entries. It is for status, which unlike doctor
// observes for long enough to see that.
func OfStuckMembers(s joiner.Status, unit string) (all []Risk) {
	for _, m := range s.Cluster.Members {
		if mayBeStuck(s, m) && m.Health.Stalled > 0 {
			text := fmt.Sprintf("%s is connected to the leader, but accepts no log entries", incidentMember(m))
			all = append(all, aboutMember(m, MemberDown, Now, text, stuckAdvice(m, unit)))
		}
	}
	return all
}

// OfIdleHost says how a host whose member was removed, or whose data is gone, joins again.
func OfIdleHost(s joiner.Status, d joiner.Disk, p joiner.Policy) []Risk {
	if left := hostHasLeft(Facts{Disk: d, Unit: p.Unit}); left != nil {
		return left
	}

	isOwn := func(m joiner.Member) bool { return m.Started() && slices.Equal(m.PeerURLs, p.PeerURLs) }
	hadData := len(d.Archives) > 0 || slices.ContainsFunc(s.Cluster.Members, isOwn)
	hasNoMember := s.Data == joiner.OwnRemoved || (d.State == joiner.DiskFresh && hadData)
	if !s.Quorum || p.Unit == "" || d.Running || !hasNoMember {
		return nil
	}
	return aboutCluster(MemberDown, Now, "this host runs no member",
		advice.Of("if it should, run: `systemctl start %s`. If that start waits or fails, elastic-etcd plan says why", p.Unit))
}

func hostHasLeft(f Facts) []Risk {
	if !f.Disk.KeptOff.HasLeft() || f.Disk.Running {
		return nil
	}
	return aboutCluster(MemberDown, Advice, "this host has left the cluster, so its etcd stays off",
		joiner.Policy{Unit: f.Unit}.HowToJoinAgain(f.Disk))
}
