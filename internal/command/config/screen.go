package config

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func (r *Run) console() *screen.Console { return logging.ConsoleOf(r.Host.Log()) }

func addressesOf(members []joiner.Member) (all screen.Addresses) {
	for _, m := range members {
		all = all.With(m.Name, m.PeerURLs)
	}
	return all
}

// preview is what the operator sees before the question.
type preview struct{ Plan }

func (p preview) WriteText(w io.Writer) error {
	_, err := io.WriteString(w, p.text())
	return err
}

// Draw implements screen.Drawer.
func (plan Plan) Draw(p *screen.Page) {
	p.ShowAddresses(plan.addresses)
	for _, d := range plan.Changes {
		p.Styled(screen.Bold, d.Name.Flag()+": "+d.summary())
		p.Indent(func() {
			for _, l := range plan.LocalLines {
				if l.Name == d.Name {
					p.Text(shown.describeLine(l))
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

	for _, note := range plan.shownNotes {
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

	s := spellingFor(d.Name, from, to)
	after := cmp.Or(s.value(d.Name, to), unset)
	switch {
	case d.isUnchanged():
		return after + ", as before"
	case from == to:
		return after + ", now set for the cluster"
	}

	return cmp.Or(s.value(d.Name, from), unset) + " -> " + after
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

	r.DrawHosts(p)
	if r.DryRun {
		return
	}

	if r.FullCluster != nil && r.FullCluster.Step == clusterconf.RaiseDone {
		p.Styled(screen.Good, alarmCleared)
	}

	if r.Complete {
		r.drawEffects(p)
	}
}

func (r Result) drawEffects(p *screen.Page) {
	exceptions := r.Effects.describe(shown, clusterconf.Unconfirmed, clusterconf.Inherited, clusterconf.Overridden)
	if pending := r.Effects.only(clusterconf.Pending); len(pending) > 0 { // once for all settings
		exceptions = append(exceptions, "not confirmed yet by "+pending.hosts(shown)+". A host takes the settings within a minute of its return")
	}

	if len(exceptions) == 0 && !r.hasSkippedHosts() {
		p.Styled(screen.Good, "The settings are in effect on all hosts.")
	} else {
		p.Styled(screen.Bold, "The cluster has stored the settings.")
	}

	for _, sentence := range exceptions {
		p.Warning(advice.Warning{Text: sentence})
	}

	for _, l := range r.LocalLines {
		if l.Wins {
			p.Hint(advice.Of("on %s, remove %s from %s", shown.name(l.Host, l.Member), l.Name.Flag(), l.Place))
		}
	}
}

// rows returns the progress of raising the quota.
func (f FullCluster) rows() (rows []screen.HostRow) {
	for _, h := range f.Hosts {
		row := screen.HostRow{Name: f.addresses.In(shown.name(h.Name, h.ID))}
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
