package host

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// withRecoverCommand returns the hint of why. If this host may be the only survivor, the hint ends with the command that
// recovers the cluster from it.
func withRecoverCommand(why joiner.Plan, d joiner.Disk, s joiner.Status) string {
	otherAnswers := slices.ContainsFunc(s.Cluster.Members, func(m joiner.Member) bool { return m.ID != d.MemberID && m.Health.Reached != "" })
	hasFormed := d.State == joiner.DiskData && slices.ContainsFunc(d.Members, joiner.Member.Started)
	if otherAnswers || !hasFormed || len(d.Members) < 2 || !strings.HasPrefix(why.Hint, "start ") {
		return why.Hint
	}
	var lost []string
	for _, m := range d.Members {
		if m.ID != d.MemberID {
			lost = append(lost, nameOrID(m, d.Members))
		}
	}
	slices.Sort(lost)
	hint, _, _ := strings.Cut(why.Hint, "; if most of them are lost")
	return hint + "; if all other members are lost for good, run: elastic-etcd recover --lost=" + strings.Join(lost, ",")
}

// nameOrID returns the name of a member if it is unique and needs no quoting, and otherwise its ID.
func nameOrID(m joiner.Member, all []joiner.Member) string {
	isShared := slices.ContainsFunc(all, func(other joiner.Member) bool { return other.ID != m.ID && other.Name == m.Name })
	isPlain := m.Name != "" && format.ShellWord(m.Name) == m.Name && !strings.Contains(m.Name, ",")
	if isShared || !isPlain {
		return m.ID.String()
	}
	return m.Name
}
