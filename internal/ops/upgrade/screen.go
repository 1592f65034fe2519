package upgrade

import (
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

// announce prints a part of the output that precedes the result, unless that is JSON, which has the same facts.
func (r *Run) announce(draw screen.DrawFunc) {
	if !r.Printer.IsJSON() {
		_ = r.Printer.Result("the report", draw) // a failed write must not stop an upgrade halfway
	}
}

// Draw implements screen.Drawer.
func (r Result) Draw(p *screen.Page) {
	r.DrawHosts(p)

	switch {
	case !r.Complete:
	case !r.Changed:
		p.Styled(screen.Good, "Nothing to do: etcd runs from the package of that version already.")
	case r.DryRun:
		p.Text("To " + r.byDirection("upgrade", "downgrade") + ", run this command without --dry-run.")
	case len(r.Route) > 0:
		p.Styled(screen.Good, r.byDirection("Upgraded", "Downgraded")+" to etcd "+r.Route[len(r.Route)-1]+".")
	default:
		p.Styled(screen.Good, "Upgraded: etcd runs from the package of the new version.")
	}

	p.Labeled(screen.Caution, "warning:", r.ofFormerEtcd)
}

func (r Result) byDirection(up, down string) string {
	if r.isDowngrade {
		return down
	}
	return up
}
