package secretrotate

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Draw implements screen.Drawer.
func (r report) Draw(p *screen.Page) {
	if r.DryRun && len(r.Rotation.Remaining) > 0 {
		r.Rotation.drawPlan(p)
	}
	r.DrawHosts(p)

	switch {
	case r.Rotation.Finished:
		r.Rotation.drawFinished(p)
	case r.Rotation.PendingQuestion != nil:
		r.Rotation.PendingQuestion.Draw(p)
	}
}

func (r Result) drawPlan(p *screen.Page) {
	p.Styled(screen.Bold, fmt.Sprintf("Would rotate from the secret %s to %s.", r.Old, r.New))
	for _, s := range r.Remaining {
		p.Text(format.Capitalize(s.title))
		if s.question != nil {
			p.Indent(func() {
				p.Text(fmt.Sprintf("Waits for your confirmation, or for --clients-have=%s.", s.Needs))
				s.question.Draw(p)
			})
		}
	}
	p.Gap()
}

func (r Result) drawFinished(p *screen.Page) {
	if r.BackupWarning == nil {
		p.Styled(screen.Good, "The rotation is finished: the members trust only the secret "+r.New+".")
	} else {
		p.Styled(screen.Caution, "The rotation is finished for the members, which trust only the secret "+r.New+
			", but not yet for the backups.")
		p.Warning(*r.BackupWarning)
	}

	p.Gap()
	r.ownCopyAdvice().Draw(p)
	p.Text(format.Capitalize(r.oldCopyAdvice()))

	if r.BucketAdvice != nil {
		p.Gap()
		p.Text(format.Capitalize(*r.BucketAdvice))
	}

	if r.FinalAdvice != nil {
		p.Gap()
		r.FinalAdvice.Draw(p)
	}
}

// Draw implements screen.Drawer.
func (q Question) Draw(p *screen.Page) {
	text, commands := q.Split()
	p.Text(format.Capitalize(strings.ReplaceAll(text, "\n", " ")))
	for _, command := range commands {
		p.Command(command)
	}
}
