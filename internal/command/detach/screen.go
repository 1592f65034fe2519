package detach

import (
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// report says how far detach has got.
type report struct {
	unit      string
	args      []string // of the run that makes the changes
	steps     []step
	done      int // the number of steps that have succeeded
	copies    []fileCopy
	isDryRun  bool
	keepsHook bool   // the unit still runs apply by itself
	isFresh   bool   // etcd may bootstrap
	guard     string // the drop-in that keeps it from doing so, or ""
	// editedUnits are the units that setup or adopt has written, and that stay because they were edited.
	editedUnits []string
}

func (r report) maintenance() string {
	if r.keepsHook {
		return "This host has the timers that it had before adopt"
	}
	return "Nothing renews its certificates or saves snapshots on this host"
}

func (r report) headline() string {
	switch {
	case r.keepsHook:
		return r.unit + " keeps its hook. To run etcd without elastic-etcd, remove that line, reload systemd, and run detach again."
	case r.guard != "":
		return r.unit + " is detached, and does not start until you remove " + r.guard + "."
	case r.isFresh:
		return r.unit + " is detached, and its next start may bootstrap a new cluster."
	}
	return r.unit + " now starts without elastic-etcd."
}

// Draw lists the steps only in a dry run and after a failure.
func (r report) Draw(p *screen.Page) {
	switch {
	case r.isDryRun:
		p.Styled(screen.Bold, r.unit+" can be detached. That would:")
		drawSteps(p, "-", r.steps)
		r.drawEditedUnits(p)
		p.Gap()
		p.Text("Nothing was changed. To make these changes, run:")
		p.Command("elastic-etcd " + string(advice.Args(r.args...)))
	case r.done < len(r.steps):
		drawSteps(p, "done:", r.steps[:r.done])
		drawSteps(p, "not done:", r.steps[r.done:])
	default:
		p.Styled(screen.Good, r.headline())
		p.Text(r.maintenance() + ".")
		r.drawEditedUnits(p)
		r.drawCopies(p)
	}
}

func (r report) drawEditedUnits(p *screen.Page) {
	for _, path := range r.editedUnits {
		p.Text(path + " is kept, because it was edited.")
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
	p.Text("To change a setting of etcd, edit these copies, because they take precedence over its original files:")
	for _, c := range r.copies {
		p.Indent(func() { p.Verbatim(c.to) })
	}
}
