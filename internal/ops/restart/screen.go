package restart

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

const nothingChanged = "etcd runs with the same binary, settings and trusted CAs that a restart would give it"

// Draw implements screen.Drawer for the result of a successful run.
func (r Result) Draw(p *screen.Page) {
	switch {
	case r.Action == None:
		p.Styled(screen.Good, "Nothing to do: "+nothingChanged+".")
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
				if text, _ := plan.Summary(); !plan.Step.IsBookkeeping() {
					p.Labeled(screen.Plain, "-", text)
				}
			}
		}
	})
}
