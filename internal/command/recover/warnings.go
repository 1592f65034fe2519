package recover

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// findings are what the operator must know about this host and its data.
type findings struct {
	// logged are details for the log, such as the writes that will hold Patroni's election. All other fields are drawn.
	logged []advice.Warning

	// Outlook says what will happen to PostgreSQL. Its field Warnings also takes this package's own warnings, which are
	// shown before the operator decides.
	elections.Outlook
	mayRevertUsers bool

	// The steps besides those for Patroni.
	startDependents   advice.Advice
	rejoin, checkAuth []advice.Advice
}

// inspectData returns the findings about the data from which the cluster is recovered.
func (r *Recovery) inspectData() (f findings) {
	if r.latest.Disk.MemberID != r.plan.Chosen.Member {
		return f
	}

	// This only predicts how Patroni's election will be held. The start of etcd edits the keys, for which it also reads
	// the WAL, and logs the warnings again.
	plan := elections.Plan{Recovers: true, NoUnit: r.Settings().Policy.Unit == ""}
	dataDir := r.Settings().Policy.DataDir
	_ = datadir.EachDatabase(dataDir, time.Now(), plan.Read) // a damaged database makes the plan fail anyway
	f.Outlook = plan.Outlook()
	r.inspectVerdict(&f)
	r.inspectAuth(&f)
	r.inspectBackups(&f)
	f.logged = append(f.logged, plan.Warnings()...)
	return f
}

// inspectVerdict adds that the other members have contradicted this data.
func (r *Recovery) inspectVerdict(f *findings) {
	r.wasOutvoted = r.wasOutvoted || host.IsOutvoted(r.Settings().HistoryDir, r.latest.Disk)
	if r.wasOutvoted {
		f.Warnings = append(f.Warnings, advice.Warning{
			Text: "a quorum of the other members has contradicted this host's data, so it probably has wrong values",
			Hint: advice.Of("if another member still has its data, recover the cluster on that host instead; if not, consider a restore"),
		})
	}
}

// inspectAuth adds that the lost members may have had newer users and rights, if acknowledged writes may be lost.
func (r *Recovery) inspectAuth(f *findings) {
	if !r.plan.MayLoseWrites() {
		return
	}
	own, err := datadir.ReadAuth(r.Settings().Policy.DataDir)
	if err != nil {
		return // etcd 2 has no database, and a damaged database makes the plan fail anyway
	}

	warningsAbout := func(source string) []advice.Advice {
		return admin.NewAdvice(r.Host.Settings(), r.latest, source, own.On).Warnings(own, nil)
	}
	f.checkAuth = warningsAbout("this member's data")
	for _, text := range warningsAbout("its data") {
		f.mayRevertUsers = true
		f.logged = append(f.logged, advice.Warning{Text: "this member may be behind the lost ones: " + text.String()})
	}
	if f.mayRevertUsers && !own.On {
		f.Warnings = append(f.Warnings, advice.Warning{Text: "auth is off in this member's data, so any client can use all keys"})
	}
}

// inspectDependents adds the units that systemd stops together with etcd.
func (r *Recovery) inspectDependents(ctx context.Context) {
	for _, finding := range r.target.CheckDependents(ctx) {
		r.found.logged = append(r.found.logged, advice.Warning{Text: finding.Text})
	}

	d, err := r.target.Dependents(ctx)
	switch {
	case err != nil:
		r.found.Warnings = append(r.found.Warnings, advice.Warning{Text: err.Error()})
	case len(d.Running) > 0:
		text := "systemd stops " + strings.Join(d.Running, ", ") + " together with etcd"
		r.found.Warnings = append(r.found.Warnings, advice.Warning{Text: text})
	}

	toStart := d.Running
	if r.isUnadopted() { // an earlier attempt may have stopped them, or blocked their start at boot
		toStart = slices.Concat(d.Running, d.Stopped)
	}
	if len(toStart) > 0 {
		r.found.startDependents = advice.Of("start what has stopped with etcd: `systemctl start %s`", advice.Args(toStart...))
	}
}

// logFindings logs each of the details once.
func (r *Recovery) logFindings() {
	for _, w := range r.found.logged {
		if r.logged[w.Text] {
			continue
		}

		r.logged[w.Text] = true
		log := logrole.Detail.In(r.Log())
		log.Warn(w.Text)
		if w.Hint != nil {
			log.Warn(format.HintLabel + w.Hint.String())
		}
	}
}

// reportData reports the findings about the data. It shows them only once.
func (r *Recovery) reportData() {
	startDependents := r.found.startDependents // they have stopped by now
	r.found = r.inspectData()
	r.found.startDependents = startDependents
	r.logFindings()
	if !r.hasShownFindings {
		logging.PrintPage(r.Log().Out, func(p *screen.Page) {
			if r.found.mayRevertUsers {
				p.Text("Users, passwords and rights go back to those that this member knows.")
			}
			r.found.Draw(p)
		})
		r.hasShownFindings = true
	}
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
		if !r.logged[text] {
			r.Log().Warn(text)
			r.logged[text] = true
		}
	}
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
