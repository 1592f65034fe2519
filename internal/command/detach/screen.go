package detach

import (
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

const (
	noMaintenance = "Nothing renews its certificates or saves snapshots on this host"
	editCopies    = "change a setting of etcd, edit these copies, because they take precedence over its original files:"
)

// report says how far detach has got.
type report struct {
	unit     string
	steps    []step
	done     int // the number of steps that have succeeded
	copies   []fileCopy
	isDryRun bool
}

// Draw lists the steps only in a dry run and after a failure.
func (r report) Draw(p *screen.Page) {
	switch {
	case r.isDryRun:
		p.Styled(screen.Bold, r.unit+" can be detached. That would:")
		drawSteps(p, "-", r.steps)
		p.Gap()
		p.Text("Nothing was changed. To make these changes, run:")
		p.Command("elastic-etcd detach --yes")
	case r.done < len(r.steps):
		drawSteps(p, "done:", r.steps[:r.done])
		drawSteps(p, "not done:", r.steps[r.done:])
	default:
		p.Styled(screen.Good, r.unit+" now starts without elastic-etcd.")
		p.Text(noMaintenance + ".")
		r.drawCopies(p)
	}
}

func drawSteps(p *screen.Page, label string, steps []step) {
	for _, s := range steps {
		p.Labeled(screen.Plain, label, s.text)
	}
}

func (r report) drawCopies(p *screen.Page) {
	if len(r.copies) == 0 {
		return
	}

	p.Gap()
	p.Text("To " + editCopies)
	for _, c := range r.copies {
		p.Indent(func() { p.Verbatim(c.to) })
	}
}
