package host

import (
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// Patroni returns a checker for the Patroni clusters that use this host's etcd cluster.
func (h *Host) Patroni() patroni.Checker {
	warnOnce := func(n patroni.Notice) {
		if h.lastWarning[n.Text] != n.String() {
			h.lastWarning[n.Text] = n.String()
			logrole.WarnWithForm(h.Log(), n.Warning, n.Form)
		}
	}
	return patroni.Checker{API: h.api.PatroniKeys, Root: h.options.Root, Log: h.Log(), Observe: h.Observe, WarnOnce: warnOnce}
}
