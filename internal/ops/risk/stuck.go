package risk

import (
	"cmp"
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

// idleHost says how a host whose member was removed, or whose data is gone, joins again. On an unadopted host, a start
// would not join.
func idleHost(f Facts) []Risk {
	s, d, p := f.Status, f.Disk, f.Policy
	isOwn := func(m joiner.Member) bool { return m.Started() && slices.Equal(m.PeerURLs, p.PeerURLs) }
	hadData := len(d.Archives) > 0 || slices.ContainsFunc(s.Cluster.Members, isOwn)
	hasNoMember := s.Data == joiner.OwnRemoved || (d.State == joiner.DiskFresh && hadData)
	isReportedAsDown := d.Unmounted != nil || (f.hasLostData() && f.liveness(s.Own()).isDown)
	if !s.Quorum || p.Unit == "" || d.Running || !hasNoMember || isReportedAsDown || d.KeptOff.HasLeft() || f.Unadopted != nil {
		return nil
	}

	steps := append(d.StepsBeforeJoin(),
		advice.Of("if it should be a member, run: `systemctl start %s`. If that start waits or fails, elastic-etcd plan says why", p.Unit))
	size := cmp.Or(s.Cluster.Size, f.Size)
	if isReplaced := size > 0 && s.Healthy >= size && !p.Group; isReplaced {
		leave := advice.Of("the cluster has its %d members without this host. If another host has replaced it, "+
			"keep its etcd off: `elastic-etcd leave`", size).If(advice.AsStated)
		steps = Remedy{leave, advice.Of("if it should be a member, see what keeps it from joining: `elastic-etcd plan`")}
	}
	return aboutCluster(MemberDown, Now, "this host runs no member", steps...)
}

func hostHasLeft(f Facts) []Risk {
	if !f.Disk.KeptOff.HasLeft() || f.Disk.Running || f.Unadopted != nil {
		return nil
	}
	return aboutCluster(MemberDown, Advice, "this host has left the cluster, so its etcd stays off",
		joiner.Policy{Unit: f.Unit}.HowToJoinAgain(f.Disk))
}
