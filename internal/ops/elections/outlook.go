package elections

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Outlook is the part of Plan.Warnings that a person at a terminal needs. It is empty without Patroni.
type Outlook struct {
	PostgreSQL string           // what happens to the database
	Warnings   []advice.Warning // bear on the decision to go ahead
	Steps      []advice.Advice  // to take once etcd serves
}

// Outlook omits the writes to Patroni's keys, which the start of etcd logs.
func (p *Plan) Outlook() (o Outlook) {
	holds := p.holds()
	if len(holds) == 0 {
		return o
	}

	o.PostgreSQL = "Patroni has only one node, which makes PostgreSQL writable again by itself."
	if len(p.heldDirs()) > 0 {
		o.PostgreSQL = "PostgreSQL stays read-only until all of Patroni's nodes are up, or until you promote one yourself."
		if slices.ContainsFunc(holds, func(h patroni.Hold) bool { return h.RetryTimeout > 0 }) {
			o.PostgreSQL = "If failsafe_mode has kept PostgreSQL's primary running, it stays the primary. Otherwise " + o.PostgreSQL
		}
		o.Steps = append(o.Steps, advice.Of("if PostgreSQL has no primary in a minute, see which node to start or promote: "+
			"`elastic-etcd status`"))
	}
	o.Steps = append(o.Steps, advice.Text("check Patroni's settings with patronictl show-config, because they may be older. "+
		"If you use vip-manager, restart it on all nodes."))

	for _, h := range holds {
		for _, w := range []advice.Warning{{Text: h.Warning}, h.Mismatch} {
			if w.Text != "" {
				w.Text = format.Printable("Patroni " + h.Dir + ": " + w.Text)
				o.Warnings = append(o.Warnings, w)
			}
		}
	}
	return o
}
