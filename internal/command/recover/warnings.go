package recover

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// dataWarnings returns what the operator must know about this host's data before agreeing to recover from it.
func (r *Recovery) dataWarnings() []advice.Warning {
	if r.seen.Member != r.plan.Chosen.Member {
		return nil
	}
	return slices.Concat(r.authWarnings(), r.patroniWarnings())
}

// previewWith returns the preview of the plan. A terminal shows the warnings in it, and otherwise they are logged.
func (r *Recovery) previewWith(warnings []advice.Warning) preview {
	isDrawn := logging.ConsoleOf(r.Log()) != nil
	for _, w := range warnings {
		if !isDrawn {
			r.warnOnce(w)
		}
		r.logged[w.Text] = true
	}
	return preview{r.plan, warnings}
}

// authWarnings says that the lost members may have had newer users and rights, if acknowledged writes may be lost.
func (r *Recovery) authWarnings() (warnings []advice.Warning) {
	if !r.plan.MayLoseWrites() {
		return nil
	}
	own, err := datadir.ReadAuth(r.Settings().Policy.DataDir)
	if err != nil {
		return nil // etcd 2 has no database, and a damaged database makes the plan fail anyway
	}

	for _, text := range admin.NewAdvice(r.Host.Settings(), r.latest, "its data", own.On).Warnings(own, nil) {
		warnings = append(warnings, advice.Warning{Text: "this member may be behind the lost ones: " + text.String()})
	}
	return warnings
}

// alarmAdvice returns what to do about each alarm that the cluster had when it was lost.
func (r *Recovery) alarmAdvice(c joiner.Cluster) (lines []string) {
	i := slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.ID == r.plan.Chosen.Member && m.Started() })
	if i < 0 {
		return nil
	}
	for _, kind := range (joiner.Status{Cluster: c}).Alarms() {
		if text := admin.EtcdctlAccess(r.Settings(), c.Members[i].ClientURLs[0], false).Alarm(kind, 0); text != "" {
			lines = append(lines, text)
		}
	}
	return lines
}

// warnOfAlarms logs the advice about alarms that has not been logged yet.
func (r *Recovery) warnOfAlarms() {
	for _, text := range r.alarms {
		r.warnOnce(advice.Warning{Text: text})
	}
}

func (r *Recovery) warnOnce(w advice.Warning) {
	if !r.logged[w.Text] {
		logrole.Warn(r.Log(), w)
		r.logged[w.Text] = true
	}
}

// patroniWarnings says what the recovery will write to Patroni's keys, according to the database. The start of etcd makes
// the writes, for which it also reads the WAL, and logs them again.
func (r *Recovery) patroniWarnings() []advice.Warning {
	plan := elections.Plan{Recovers: true, NoUnit: r.Settings().Policy.Unit == ""}
	_ = datadir.EachDatabase(r.Settings().Policy.DataDir, time.Now(), plan.Read) // a damaged database makes the plan fail anyway
	return plan.Warnings()
}

// LeavesElectionHeld reports whether the recovery on this host holds an election of Patroni that no unit will release.
func (r *Recovery) LeavesElectionHeld(ctx context.Context) bool {
	if r.Settings().Policy.Unit != "" || r.latest.Disk.MemberID != r.plan.Chosen.Member {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, r.Settings().Timeout)
	defer cancel()
	pending, err := elections.Pending(ctx, r.Store(r.plan.Cluster), r.Options().Root)
	return len(pending) > 0 || err != nil
}
