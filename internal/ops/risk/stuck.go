package risk

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/format"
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

func stuckAdvice(m joiner.Member, unit string) string {
	return fmt.Sprintf("If %s does not catch up, check its disk and network. If those work, and machines were reverted to snapshots, "+
		"its log contradicts the cluster's. To archive its data and join again, run there: "+
		"systemctl stop %s && elastic-etcd repair --yes && systemctl start %[2]s", nameAndAddress(m), format.ShellWord(cmp.Or(unit, "etcd.service")))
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
