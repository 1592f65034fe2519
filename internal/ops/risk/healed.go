package risk

import (
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// healed reports what hosts have fixed by themselves, because its cause may still be there.
func healed(f Facts) (all []Risk) {
	for _, e := range withoutEchoes(f.Healed) {
		r := Risk{Code: Code(e.Kind), Urgency: Soon}
		r.Members = f.membersWhere(func(m joiner.Member) bool { return m.Name == e.Member })
		at := e.Time.In(f.Now.Location()).Format(format.ZonedTime)
		moreRoom := advice.Of("Find out what writes so much. To keep more history, raise the quota.")

		votes := func(m joiner.Member) bool { return m.Name == e.Member && !m.Learner && f.Status.IsHealthy(m) }
		switch e.Kind {
		case healing.Repaired:
			if !slices.ContainsFunc(f.Status.Cluster.Members, votes) {
				r.Text = fmt.Sprintf("%s began to repair itself at %s, because %s. Its former data is in %s", e.Member, at, e.Cause, e.Archive)
				r.Remedy = Remedy{advice.Of("Keep that data until %s is a healthy voter again.", e.Member)}
				break
			}
			r.Text = fmt.Sprintf("%s repaired itself at %s, because %s. Its former data is in %s", e.Member, at, e.Cause, e.Archive)
			r.Remedy = Remedy{advice.Of("Check the disk, the memory and the version of etcd on %s. "+
				"Its earlier snapshots may have the same fault. Delete its former data once you do not need it.", e.Member)}
		case healing.FreedSpace:
			r.Text = fmt.Sprintf("the cluster rejected writes until %s freed its space at %s: %s", e.Member, at, e.Cause)
			if e.Archive != "" {
				r.Text += ". Those revisions are in " + e.Archive
			}
			r.Remedy = Remedy{moreRoom}
		case healing.CompactedEarly:
			r.Text = fmt.Sprintf("%s compacted the history early, last at %s: %s. Those revisions are in %s",
				e.Member, at, e.Cause, e.Archive)
			r.Urgency, r.Remedy = Advice, Remedy{moreRoom}
		case healing.Stopped:
			r.Text = fmt.Sprintf("%s stopped its etcd at %s, because %s. Its data in %s may have writes since the restore",
				e.Member, at, e.Cause, e.Archive)
			r.Remedy = Remedy{advice.Of("Unless that host has joined again, see there how it can: `elastic-etcd plan`").
				OnHosts(e.Member)}
		}
		all = append(all, r)
	}
	return all
}

// withoutEchoes leaves one event of an alarm NOSPACE, for which each host may have recorded its own part. It prefers that of
// the compaction, which names the cause.
func withoutEchoes(all []healing.Event) (kept []healing.Event) {
	const sameAlarm = 15 * time.Minute
	for _, e := range all {
		i := slices.IndexFunc(kept, func(other healing.Event) bool {
			return e.Kind == healing.FreedSpace && other.Kind == e.Kind && e.Time.Sub(other.Time).Abs() < sameAlarm
		})
		switch {
		case i < 0:
			kept = append(kept, e)
		case e.Archive != "":
			kept[i] = e
		}
	}
	return kept
}
