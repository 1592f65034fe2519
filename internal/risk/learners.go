package risk

import (
	"cmp"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/render"
	"github.com/sttts/elastic-etcd/joiner"
)

// promotionTime is how long the promotion of a learner that has caught up may take.
const promotionTime = 20 * time.Second

// learners names each learner that is not about to become a voter.
func learners(f Facts) (all []Risk) {
	s := f.Status
	size := cmp.Or(s.Cluster.Size, f.Size)
	hasAllVoters := size > 0 && s.Healthy >= size
	for _, m := range s.Cluster.Members {
		if !s.Quorum || !m.Learner || f.isJoining(m) {
			continue
		}
		text := fmt.Sprintf("%s is a learner, so it does not count for the quorum and serves no writes; %s", named(m), render.VerdictLine(s))
		urgency, remedy := Soon, "On its host, run this, which makes it a voter or says why not: elastic-etcd promote"
		switch {
		case !m.Health.Following && m.Health.Reached == "":
			remedy = "Start etcd on its host. If the host is gone for good, run: elastic-etcd evict " + m.ID.String()
		case hasAllVoters:
			urgency, remedy = Advice, fmt.Sprintf("The cluster has its size of %d without it. Unless it is meant to stay a learner, grow the cluster, or run on its host: elastic-etcd leave", size)
		}
		all = append(all, aboutMember(m, LearnerStays, urgency, text, remedy))
	}
	return all
}

// isJoining reports whether a learner is on its way. The membership-change lock alone does not show
// that, because it outlasts a failed promotion by two minutes.
func (f Facts) isJoining(m joiner.Member) bool {
	v := f.Vitals[m.ID]
	isOverdue := m.Health.Following && !v.Started.IsZero() && f.Now.Add(v.ClockAhead).Sub(v.Started) > promotionTime
	return f.Status.Cluster.InFlight() && !isOverdue
}
