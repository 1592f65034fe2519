package status

import (
	"cmp"
	"errors"
	"io"
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/diagnosis"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// report is the output of status.
type report struct {
	diagnosis.Diagnosis
	extras      render.StatusExtras
	withDefects bool
	asksCanStop bool
	result      error // with the exit status
}

// shown returns the findings that the page shows, apart from those that it shows at more length.
func (r report) shown() risk.Findings {
	return filter.Drop(r.Findings.Urgent(), func(found risk.Risk) bool {
		isHeldElection := found.Code == risk.PatroniNoLeader && len(r.extras.Elections) > 0
		return isHeldElection || (found.Code == risk.RestartDue && r.extras.Rollout != nil)
	})
}

func (r report) Draw(p *screen.Page) {
	switch {
	case r.asksCanStop && r.result == nil:
		_, why := r.Status.CanStop()
		p.Styled(screen.Good, "This host's etcd can stop now")
		p.Text(why)
	case r.asksCanStop:
		p.Styled(screen.Bad, "This host's etcd must not stop now") // the error says why
	}
	p.Gap()

	page := render.StatusPage{
		Status: r.Status, Extras: r.extras, Troubles: r.Findings.Forms(), Defects: r.withDefects, Now: r.Now,
		Expired: risk.ExpiredMembers(r.Status, r.Failures), IsUnadopted: r.Unadopted != nil,
	}
	for _, found := range filter.Drop(r.shown(), risk.Risk.IsTrouble) {
		page.Warnings = append(page.Warnings, advice.Form{Verdict: found.Text + " (" + string(found.Code) + ")", Steps: found.Remedy})
	}
	page.Draw(p)

	if h := r.Unadopted; h != nil {
		if len(page.Troubles) == 0 {
			p.WhatToDo(h.Offer()...)
		}
		p.Gap()
		for _, note := range h.Notes() {
			p.Styled(screen.Faint, note)
		}
	}

	if r.asksCanStop && r.result != nil && r.NoStatus == nil {
		p.EndWithGap()
	}
}

func (r report) WriteJSON(w io.Writer) error {
	r.extras.Risks, r.extras.Next = r.Findings, r.nextSteps()
	return r.extras.StatusJSON(w, r.Status, r.Now)
}

// nextSteps returns the most pressing advice.
func (r report) nextSteps() advice.Advice {
	isPressing := func(found risk.Risk) bool {
		return found.IsTrouble() || found.Urgency == risk.Now || found.Code == risk.RestartDue
	}
	failed, _ := errors.AsType[*exit.Error](r.result)
	if r.asksCanStop && failed != nil && failed.Hint != nil {
		return failed.Hint
	}
	if pressing := filter.Keep(r.shown(), isPressing); len(pressing) > 0 {
		return pressing[0].Advice()
	}
	return render.NextSteps(r.Status)
}

// Check implements output.Checker.
func (r report) Check() output.Check {
	check := output.Check{State: output.OK, Summary: render.SummaryLine(r.Status)}
	urgent := filter.Drop(r.shown(), func(found risk.Risk) bool { return found.Urgency == risk.Advice })
	switch code := exit.Code(r.result); {
	case code == joiner.ExitNotNow || code == exit.CodeFindings || r.Findings.Has(risk.HashesDiffer):
		check.State = output.Critical
	case r.NoStatus != nil:
		check.State = output.Unknown
	case code != joiner.ExitDone || len(urgent) > 0:
		check.State = output.Warning
	}

	if len(urgent) > 0 {
		check.Summary = format.Join(urgent, "; ", func(found risk.Risk) string {
			return cmp.Or(found.Verdict, found.Text) + " (" + string(found.Code) + ")"
		})
	}

	s := r.Status
	check.Values = []output.Value{{Label: "healthy", Number: int64(s.Healthy), Max: int64(s.Voters)}}
	if s.Quorum {
		largest := slices.MaxFunc(s.Cluster.Members, func(a, b joiner.Member) int { return cmp.Compare(a.Details.DBSize, b.Details.DBSize) })
		check.Values = append(check.Values, output.Value{Label: "tolerance", Number: int64(s.Tolerance)},
			output.Value{Label: "database", Number: largest.Details.DBSize, Unit: "B", Max: largest.Details.DBQuota})
	}
	if newest := r.extras.Backup.Newest; !newest.IsZero() {
		check.Values = append(check.Values, output.Value{Label: "backup_age", Number: int64(r.Now.Sub(newest).Seconds()), Unit: "s"})
	}
	return check
}
