package rolloutexec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// phase says whether the rows of an operation will still change.
type phase int

const (
	running phase = iota
	canceled
	ended // the command's error gives the hosts' reasons
)

// showProgress updates the rows, and the line below them.
func (op *operation) showProgress(waitingFor string) {
	outcome := op.outcome()
	isCopy := outcome.Task.Verb == rollout.StoreSettings && !op.rule.CheckOnly
	if !isCopy { // its rows would look like a second round of restarts
		op.console.SetHosts(outcome.rows(running))
	}

	if waitingFor != op.shownWait {
		op.shownWait, op.waitBegan = waitingFor, time.Now()
	}

	switch {
	case waitingFor != "": // the timeout applies to each wait, and the same command resumes after Ctrl-C
		op.console.SetWait("waiting for "+waitingFor, op.waitBegan.Add(op.timeout))
	case isCopy:
		op.console.SetActivity("storing the settings on each host")
	case op.rule.Order.Permit.Member == 0:
		op.console.SetActivity("checking that each host can " + outcome.Task.String())
	default:
		op.console.SetActivity(fmt.Sprintf("%d of %d done", outcome.count(rollout.Done)+outcome.count(rollout.Unchanged), len(outcome.Hosts)))
	}
}

// lockWait names the wait for the restart lock, which the log has as a warning, or returns "".
func lockWait(step rollout.Step) string {
	if step.RestartLock == nil {
		return ""
	}
	return "the release of the restart lock"
}

// endProgress leaves the rows on the screen, unless they only say that a check or a copy went well, or that no host had
// anything to do.
func (op *operation) endProgress(wasCanceled bool, err error) {
	var rows []screen.HostRow
	outcome := op.outcome()
	isRoutine := op.rule.CheckOnly || outcome.Task.Verb == rollout.StoreSettings || outcome.count(rollout.Done) == 0
	switch {
	case wasCanceled:
		rows = outcome.rows(canceled)
	case err != nil || !isRoutine:
		rows = outcome.rows(ended)
	}

	op.console.SetActivity("")
	op.console.SetHosts(rows)
	op.console.KeepHosts()
}

func (o Outcome) count(state rollout.State) (n int) {
	for _, h := range o.Hosts {
		if h.State == state {
			n++
		}
	}
	return n
}

// inShownOrder returns the hosts with those first that need no step in this run, because their rows would otherwise
// move down whenever another host begins.
func (o Outcome) inShownOrder() []HostOutcome {
	isIdle := func(h HostOutcome) bool { return h.State.Finished() && h.Took == nil }
	return slices.Concat(filter.Keep(o.Hosts, isIdle), filter.Drop(o.Hosts, isIdle))
}

func (o Outcome) rows(p phase) (rows []screen.HostRow) {
	for _, h := range o.inShownOrder() {
		rows = append(rows, o.row(h, p))
	}
	return rows
}

func (o Outcome) row(h HostOutcome, p phase) screen.HostRow {
	state, style := h.describe(o.Task, p)
	return screen.HostRow{Name: o.addresses.In(HostName(h.Name, h.ID)), State: state, Style: style}
}

// HostName returns how a report names the host of a member.
func HostName(name string, id joiner.ID) string { return format.ShellWord(cmp.Or(name, id.String())) }

// isDone reports whether the host has done the task, in this run or in the one that it resumes. In the second case, the
// host reports Unchanged with a text. A host that never had anything to do reports no text.
func (h HostOutcome) isDone() bool {
	return h.State == rollout.Done || (h.State == rollout.Unchanged && h.Text != "")
}

func (h HostOutcome) describe(t rollout.Task, p phase) (string, screen.Style) {
	switch {
	case h.State == rollout.Done && h.Took != nil:
		return fmt.Sprintf("done in %.1f s", time.Duration(*h.Took).Seconds()), screen.Good
	case h.isDone():
		return "done earlier", screen.Good
	case h.State == rollout.Failed:
		return "failed", screen.Bad
	case h.State == rollout.Unable && p == ended:
		return "cannot " + t.String(), screen.Bad
	case h.State == rollout.Unable:
		return h.withText("cannot " + t.String()), screen.Bad
	case h.State == Skipped:
		return "skipped: its etcd is not healthy", screen.Caution
	case h.hasPermit:
		return h.describeStep(t, p)
	case h.isDown:
		return "its etcd is down", screen.Bad
	case h.State == rollout.Unchanged:
		return "nothing to do", screen.Plain
	case h.State == Planned:
		return h.withText(h.withRole("planned")), screen.Plain
	case h.State == rollout.NoReport && p == running:
		return "checking", screen.Plain
	case h.State == rollout.NoReport:
		return "had not answered yet", screen.Plain
	case p == running:
		return h.withRole("waiting"), screen.Faint
	}

	return "not begun", screen.Plain
}

func (h HostOutcome) describeStep(t rollout.Task, p phase) (string, screen.Style) {
	switch {
	case p != running:
		return "begun, result unknown", screen.Caution
	case h.Text != "":
		return h.withText("waiting"), screen.Caution
	case t.Verb == rollout.Upgrade:
		return "upgrading", screen.Bold
	case t.Restarts():
		return "restarting", screen.Bold
	}
	return "updating", screen.Bold
}

func (h HostOutcome) withText(state string) string {
	if h.Text == "" {
		return state
	}
	return state + ": " + h.Text
}

func (h HostOutcome) withRole(state string) string {
	if h.isLeader {
		return state + " (leader)"
	}
	return state
}

// DrawHosts draws the hosts of each task. After a real run they are a detail, because the progress leaves the same rows
// on the screen.
func (r Result) DrawHosts(p *screen.Page) {
	for _, o := range r.Orders {
		switch {
		case r.DryRun:
			o.draw(p, fmt.Sprintf("Would %s, one host at a time:", o.Task))
		case o.Task.Verb == rollout.StoreSettings && r.Complete: // the copies on the hosts are no news
		default:
			p.Details(func() { o.draw(p, fmt.Sprintf("Asked each host to %s:", o.Task)) })
		}
	}

	if r.DryRun && len(r.Orders) > 0 {
		p.Styled(screen.Faint, "Nothing was changed. A dry run checks only this host, and a real run all hosts.")
	}
}

func (o Outcome) draw(p *screen.Page, title string) {
	table := screen.Table{Columns: []screen.Column{{}, {}, {IsDetail: true}, {IsDetail: true}}}
	for _, h := range o.inShownOrder() {
		row := o.row(h, ended)
		reason := h.Text
		if strings.HasSuffix(row.State, reason) {
			reason = ""
		}
		table.Rows = append(table.Rows, []screen.Cell{
			{Text: row.Name}, {Text: row.State, Style: row.Style}, {Text: h.ID.String()}, {Text: reason},
		})
	}

	p.Text(title)
	p.Table(table)
}

// RestartResult is the output of restart --all.
type RestartResult struct{ Result }

// Draw implements screen.Drawer.
func (r RestartResult) Draw(p *screen.Page) {
	r.DrawHosts(p)
	if r.DryRun || !r.Complete {
		return
	}

	for _, o := range r.Orders {
		restarted := 0
		for _, h := range o.Hosts {
			if h.isDone() {
				restarted++
			}
		}

		if restarted > 0 {
			p.Styled(screen.Good, fmt.Sprintf("Restarted %d of %s.", restarted, format.Count(len(o.Hosts), "member", "members")))
		} else {
			p.Styled(screen.Good, "No member needs a restart.")
		}
	}
}
