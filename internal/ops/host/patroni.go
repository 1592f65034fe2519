package host

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

// Patroni returns a checker for the Patroni clusters that use this host's etcd cluster.
func (h *Host) Patroni() patroni.Checker { return h.PatroniAt(logging.ConsoleOf(h.Log())) }

// PatroniAt is like Patroni, but takes the console for which warnings are laid out. It is for a command that buffers
// its log, and prints it later. The console may be nil.
func (h *Host) PatroniAt(console *screen.Console) patroni.Checker {
	warnOnce := func(n patroni.Notice) {
		if console == nil || n.Form == nil {
			h.logChanged(n.Text, n.Warning)
		} else if h.lastWarning[n.Text] != n.String() {
			h.lastWarning[n.Text] = n.String()
			draw := screen.DrawFunc(func(p *screen.Page) { p.Form(screen.Caution, *n.Form) })
			fmt.Fprint(h.Log().Out, console.Terminal().Render(draw)) // so that it is postponed with the log
		}
	}
	return patroni.Checker{API: h.api.PatroniKeys, Root: h.options.Root, Log: h.Log(), Observe: h.Observe, WarnOnce: warnOnce}
}
