package upgrade

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func (m Member) console() *screen.Console { return logging.ConsoleOf(m.Host.Log()) }

// announce prints a line of the output that precedes the result, in the form for a pipe or for a terminal.
func (r *Run) announce(piped, shown string) {
	if console := r.console(); console != nil && screen.IsTerminal(r.Out) {
		console.Print(func(p *screen.Page) { p.Text(shown) })
		return
	}
	fmt.Fprintln(r.Out, piped)
}

// Draw implements screen.Drawer.
func (r Result) Draw(p *screen.Page) {
	r.DrawHosts(p)

	switch {
	case !r.Complete:
	case !r.Changed:
		p.Styled(screen.Good, "Nothing to do: etcd runs from the package of that version already.")
	case r.DryRun:
		p.Text("To upgrade, run this command without --dry-run.")
	case len(r.Route) > 0:
		p.Styled(screen.Good, "Upgraded to etcd "+r.Route[len(r.Route)-1]+".")
	default:
		p.Styled(screen.Good, "Upgraded: etcd runs from the package of the new version.")
	}

	p.Labeled(screen.Caution, "warning:", r.ofFormerEtcd)
}
