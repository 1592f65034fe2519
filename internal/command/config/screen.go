package config

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

func (r *Run) console() *screen.Console { return logging.ConsoleOf(r.Host.Log()) }

func addressesOf(members []joiner.Member) (all screen.Addresses) {
	for _, m := range members {
		all = all.With(m.Name, m.PeerURLs)
	}
	return all
}

// Draw implements screen.Drawer.
func (plan Plan) Draw(p *screen.Page) {
	p.ShowAddresses(plan.addresses)
	for _, d := range plan.Changes {
		p.Styled(screen.Bold, d.Flag+": "+d.summary())
		p.Indent(func() {
			p.Details(func() { p.Text(d.stored()) })
			for _, l := range plan.LocalLines {
				if l.Name == d.Name {
					p.Text(describeLine(l))
				}
			}
		})
	}

	for _, w := range plan.Warnings {
		p.Labeled(screen.Caution, "warning:", "after this change, "+w.Text)
		for i, step := range w.remedy {
			if i == 0 {
				p.Hint(step)
			} else { // without a label, because it may be a line to copy into a file
				p.Advice(step)
			}
		}
	}

	if plan.triedBy > 1 {
		p.Text(fmt.Sprintf("All %d hosts have tried it.", plan.triedBy))
	}

	for _, note := range plan.Notes {
		p.Text(note)
	}
}

func (d Difference) summary() string {
	const unset = "not set"
	from := d.hostsValue
	to := ""
	if d.From != nil {
		from = *d.From
	}

	if d.To != nil {
		to = *d.To
	}

	show := formatFor(d.Name, from, to)
	after := cmp.Or(show(d.Name, to), unset)
	switch {
	case d.isUnchanged():
		return after + ", as before"
	case from == to:
		return after + ", now set for the cluster"
	}

	return cmp.Or(show(d.Name, from), unset) + " -> " + after
}

// stored returns the change of the cluster's variable, with the exact values.
func (d Difference) stored() string {
	exact := func(value *string) string {
		if value == nil {
			return "not set"
		}
		return display(d.Name, *value)
	}
	return fmt.Sprintf("%s: %s -> %s", d.Name, exact(d.From), exact(d.To))
}

// commonValue returns the value of the hosts that do not override a setting, or "" if they differ.
func commonValue(name clusterconf.Name, reports map[joiner.ID]clusterconf.Report) string {
	var values []string
	for _, r := range reports {
		if v := r.Of(name); v.Source != clusterconf.FromHost {
			values = append(values, v.Value)
		}
	}

	if len(slices.Compact(values)) != 1 {
		return ""
	}
	return values[0]
}

// Draw implements screen.Drawer.
func (r Result) Draw(p *screen.Page) {
	p.ShowAddresses(r.addresses)
	if r.DryRun && r.hasPlan() {
		r.Plan.Draw(p)
		p.Gap()
	}

	rolling := r.Result
	if r.FullCluster != nil && !r.DryRun {
		rolling.Orders = filter.Drop(r.Orders, changedNoHost) // it would seem that no member has restarted
	}

	rolling.DrawHosts(p)
	if r.DryRun {
		return
	}

	if r.FullCluster != nil && r.FullCluster.Step == clusterconf.RaiseDone {
		p.Styled(screen.Good, "The alarm NOSPACE is cleared, and the cluster accepts writes.")
	}

	if r.Complete {
		r.drawEffects(p)
	}
}

func (r Result) drawEffects(p *screen.Page) {
	exceptions := r.Effects.describe(clusterconf.Unconfirmed, clusterconf.Inherited, clusterconf.Overridden)
	if pending := r.Effects.only(clusterconf.Pending); len(pending) > 0 { // once for all settings
		exceptions = append(exceptions, "not confirmed yet by "+pending.hosts()+". A host takes the settings within a minute of its return")
	}

	if len(exceptions) == 0 && !r.hasSkippedHosts() {
		p.Styled(screen.Good, "The settings are in effect on all hosts.")
	} else {
		p.Styled(screen.Bold, "The cluster has stored the settings.")
	}

	drawGeneration(p, r.Generation)
	for _, sentence := range exceptions {
		p.Warning(advice.Warning{Text: sentence})
	}

	for _, l := range r.LocalLines {
		if l.Wins {
			host := rolloutexec.HostName(l.Host, l.Member)
			p.Hint(advice.Of("on %s, remove %s from %s", host, l.Name.Flag(), l.Place))
		}
	}
}

func drawGeneration(p *screen.Page, generation uint64) {
	p.Details(func() { p.Text(fmt.Sprintf("The cluster has generation %d of its settings.", generation)) })
}

// rows returns the progress of raising the quota.
func (f FullCluster) rows() (rows []screen.HostRow) {
	for _, h := range f.Hosts {
		row := screen.HostRow{Name: f.addresses.In(rolloutexec.HostName(h.Name, h.ID))}
		switch h.State {
		case clusterconf.QuotaRaised:
			row.State = "has the new quota"
			row.Style = screen.Good
		case clusterconf.QuotaOwn:
			row.State = "keeps its own quota"
		case clusterconf.QuotaWaiting:
			row.State = "awaits its restart"
		case clusterconf.QuotaUnknown:
			row.State = "restarting or down"
			row.Style = screen.Caution
		}
		rows = append(rows, row)
	}

	return rows
}
