package restart

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

// Draw implements screen.Drawer for the result of a successful run.
func (r Result) Draw(p *screen.Page) {
	switch {
	case r.Action == None:
		p.Styled(screen.Good, "Nothing to do: "+
			"etcd runs with the same binary, settings and trusted CAs that a restart would give it.")
	case r.DryRun:
		p.Styled(screen.Bold, fmt.Sprintf("Would %s %s. Nothing was changed.", r.Action, r.Unit))
	default:
		p.Styled(screen.Good, fmt.Sprintf("%s has %sed, and its member is back after %.1f s.", r.Unit, r.Action, time.Duration(r.Down).Seconds()))
	}

	p.Indent(func() {
		for _, c := range r.Changes {
			p.Labeled(screen.Plain, "-", c.Text)
		}
		if r.DryRun {
			for _, plan := range r.Plans {
				drawStep(p, plan)
			}
		}
	})
}

func drawStep(p *screen.Page, plan joiner.Plan) {
	summary, _ := plan.Summary()
	if plan.Step.IsBookkeeping() {
		p.Details(func() { p.Labeled(screen.Plain, "-", plan.Text) })
		return
	}

	p.Labeled(screen.Plain, "-", summary)
	if summary != plan.Text {
		p.Details(func() { p.Indent(func() { p.Text(plan.Text) }) })
	}
}
