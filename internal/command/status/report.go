package status

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// report is the output of status.
type report struct {
	findings
	status      joiner.Status
	extras      render.StatusExtras
	outage      *advice.Form        // see render.StatusScreen
	firstAid    *firstaid.Diagnosis // nil on a configured host
	withDefects bool
	asksCanStop bool
	succeeds    bool // the exit status is 0
}

// nextSteps returns the most pressing advice of the report and of the command's error.
func (r report) nextSteps(err error) advice.Advice {
	failed, _ := errors.AsType[*exit.Error](err)
	switch {
	case len(r.unfinished) > 0:
		return r.unfinished[0].Advice()
	case failed != nil && failed.Hint != nil:
		return failed.Hint
	case len(r.warnings) > 0 && r.warnings[0].Urgency == risk.Now:
		return r.warnings[0].Advice()
	}
	return render.NextSteps(r.status)
}

// shownStatus hides the restarts that are due while a command is unfinished, because they could undo its work.
func (r report) shownStatus() joiner.Status {
	s := r.status
	if len(r.unfinished) > 0 || r.extras.Rollout != nil {
		s.Restarts = nil
	}
	return s
}

func (r report) Draw(p *screen.Page) {
	for _, job := range r.unfinished {
		p.Styled(screen.Caution, job.Text)
		p.Hint(job.Advice())
	}

	switch {
	case r.asksCanStop && r.succeeds:
		_, why := r.status.CanStop()
		p.Styled(screen.Good, "This host's etcd can stop now")
		p.Text(why)
	case r.asksCanStop:
		p.Styled(screen.Bad, "This host's etcd must not stop now") // the error says why
	}

	p.Gap()
	view := render.StatusScreen{
		Status: r.shownStatus(), Extras: r.extras, Outage: r.outage, Defects: r.withDefects, Now: time.Now(),
	}
	if r.firstAid != nil {
		view.DrawUnadopted(p, r.firstAid.Form)
		return
	}
	view.Draw(p)

	mustNotStop := r.asksCanStop && !r.succeeds
	if mustNotStop || !r.status.Quorum {
		p.EndWithGap()
	}
}

func (r report) WriteJSON(w io.Writer) error { return r.extras.StatusJSON(w, r.status, time.Now()) }

func (r report) WriteText(w io.Writer) error {
	for _, job := range r.unfinished {
		fmt.Fprintf(w, "%s\n%s%s\n\n", job.Text, format.HintLabel, format.Printable(job.Remedy.String()))
	}

	page := render.StatusPage{Defects: r.withDefects, Backup: r.extras.Backup}
	return errors.Join(page.Write(w, r.shownStatus(), time.Now()), render.RolloutText(w, r.extras.Rollout, r.status),
		r.extras.WriteRotation(w), render.ElectionsText(w, r.extras.Elections), r.writeFirstAid(w))
}

// writeFirstAid prints the diagnosis of an unadopted host. Without a quorum it prints only the notes, because the
// command's error then has the verdict and the steps.
func (r report) writeFirstAid(w io.Writer) error {
	d := r.firstAid
	if d == nil {
		return nil
	}

	lines := slices.Clone(d.Notes)
	if d.HasTrouble() && r.status.Quorum {
		lines = append(lines, d.Text()+".")
	}
	if r.status.Quorum {
		lines = append(lines, format.HintLabel+d.Hint().String())
	}
	_, err := fmt.Fprintf(w, "\n%s\n", format.Join(lines, "\n", format.Printable))
	return err
}
