package config

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Result is the output of config set and config unset. docs/reference/json.md documents it.
type Result struct {
	rolloutexec.Result
	Plan
	// FullCluster is nil unless the command has found the quota reached.
	FullCluster *FullCluster `json:"full_cluster,omitempty"`
	// Generation is that of the cluster's settings when the command ended.
	Generation uint64 `json:"generation"`
	// Effects is empty unless the command got as far as checking the members.
	Effects Effects `json:"effects,omitempty"`
}

// Plan is what the operator agrees to.
type Plan struct {
	Changes    []Difference            `json:"changes"`
	LocalLines []clusterconf.LocalLine `json:"local_lines"`
	Notes      []string                `json:"notes"`
	Warnings   []Warning               `json:"warnings"`

	shownNotes []string // Notes, as a terminal spells them
	triedBy    int      // the number of hosts, once all have tried the change
	addresses  screen.Addresses
}

// Difference is the change of one setting. A null value is not set.
type Difference struct {
	Name clusterconf.Name `json:"setting"`
	From *string          `json:"from"`
	To   *string          `json:"to"`

	hostsValue string // see commonValue
}

func (d Difference) isUnchanged() bool {
	if d.From == nil || d.To == nil {
		return d.From == d.To
	}
	return *d.From == *d.To
}

func newPlan(change clusterconf.Change, before clusterconf.Values, s joiner.Status, stored clusterconfstore.Contents, maintained maintainedHosts) Plan {
	members := rollout.ByName(s.Cluster.Members)
	p := Plan{LocalLines: change.LocalLines(members, stored.Reports)}
	p.addresses = addressesOf(members)
	for _, name := range change.Names() {
		p.Changes = append(p.Changes, Difference{
			Name:       name,
			From:       format.OrNull(before[name]),
			To:         format.OrNull(change[name]),
			hostsValue: commonValue(name, stored.Reports),
		})
	}

	p.Notes = piped.notes(change, s, stored, maintained)
	p.shownNotes = shown.notes(change, s, stored, maintained)
	return p
}

func (p *Plan) addNote(note string) {
	p.Notes = append(p.Notes, note)
	p.shownNotes = append(p.shownNotes, note)
}

func (sp spelling) notes(change clusterconf.Change, s joiner.Status, stored clusterconfstore.Contents, maintained maintainedHosts) (notes []string) {
	for _, m := range rollout.ByName(s.Cluster.Members) {
		report, hasReported := stored.Reports[m.ID]
		for _, name := range change.Names() {
			if slices.Contains(report.Inherited, name) {
				notes = append(notes, fmt.Sprintf("%s drops the %s that it has inherited.", sp.host(m), sp.setting(name)))
			} else if slices.Contains(clusterconf.Removable, name) {
				notes = append(notes, fmt.Sprintf("%s has not inherited %s, and keeps any value of its own.", sp.host(m), sp.setting(name)))
			}
		}

		if !change.ConcernsEtcd() && rollout.IsDown(s, m) {
			notes = append(notes, fmt.Sprintf("The etcd of %s is down, so that host takes the settings later, without trying them first.", sp.host(m)))
		}

		// Such a setting may be that of an earlier config set, which was interrupted.
		others := slices.DeleteFunc(report.AwaitingRestart(), func(name clusterconf.Name) bool { return slices.Contains(change.Names(), name) })
		switch {
		case !hasReported:
			notes = append(notes, sp.host(m)+" "+maintained.explain(stored, m.ID)+".")
		case len(others) > 0 && change.ConcernsEtcd():
			for _, name := range others {
				notes = append(notes, fmt.Sprintf("%s runs with another %s, which its restart changes to %s.",
					sp.host(m), sp.setting(name), cmp.Or(sp.value(name, report.Of(name).Value), "the default")))
			}
		}
	}

	switch {
	case !change.ConcernsEtcd():
		notes = append(notes, "No member restarts.")
	case s.Voters < 3:
		notes = append(notes, fmt.Sprintf("Members whose values change are restarted. Clients get no answer meanwhile, "+
			"because a cluster of %d has no quorum while a voter restarts.", s.Voters))
	default:
		notes = append(notes, "Members whose values change are restarted, one at a time.")
	}

	return notes
}

func (p Plan) text() string {
	var b strings.Builder
	for _, d := range p.Changes {
		from := describe(d.Name, d.From)
		to := describe(d.Name, d.To)
		if d.isUnchanged() {
			fmt.Fprintf(&b, "%s: %s, as before\n", d.Name, to)
		} else {
			fmt.Fprintf(&b, "%s: %s -> %s\n", d.Name, from, to)
		}

		for _, l := range p.LocalLines {
			if l.Name == d.Name {
				b.WriteString("  " + piped.describeLine(l) + "\n")
			}
		}
	}

	return format.PrintableLines(b.String() + warningsText(p.Warnings) + strings.Join(p.Notes, "\n"))
}

func describe(name clusterconf.Name, value *string) string {
	if value == nil {
		return "not set"
	}
	return display(name, *value)
}

func (sp spelling) describeLine(l clusterconf.LocalLine) string {
	value := format.Printable(strings.TrimSpace("value " + sp.value(l.Name, l.Value)))
	if l.Wins {
		return fmt.Sprintf("host %s keeps its own %s, until you remove it from %s", sp.name(l.Host, l.Member), value, format.Printable(l.Place))
	}
	if l.Replaced {
		return fmt.Sprintf("on host %s, this overrides the %s in %s; that line stays, and applies again if you edit it",
			sp.name(l.Host, l.Member), value, format.Printable(l.Place))
	}
	if l.Place == "" {
		return fmt.Sprintf("on host %s, this replaces the default %s", sp.name(l.Host, l.Member), value)
	}
	return fmt.Sprintf("on host %s, this replaces the %s that setup has written to %s", sp.name(l.Host, l.Member), value, format.Printable(l.Place))
}

// WriteText prints the result as text. It repeats the plan only for a dry run, because a real run has shown it before.
func (r Result) WriteText(w io.Writer) error {
	var b strings.Builder
	if r.DryRun && r.hasPlan() {
		b.WriteString(r.Plan.text() + "\n")
	}

	if r.FullCluster != nil && !r.DryRun {
		r.FullCluster.writeText(&b)
		r.Orders = filter.Drop(r.Orders, changedNoHost) // it would seem that no member has restarted
	}

	isDone := r.Complete && !r.DryRun
	rolling := r.Result
	if isDone { // the copies on the hosts are no news
		rolling.Orders = filter.Keep(r.Orders, func(o rolloutexec.Outcome) bool { return o.Task.Restarts() })
	}

	_ = rolling.WriteText(&b) // a Builder does not fail

	if isDone {
		r.writeEffects(&b)
	}

	_, err := io.WriteString(w, b.String())
	return err
}

func (r Result) hasPlan() bool { return len(r.Orders) > 0 || (r.FullCluster != nil && r.Complete) }

// writeEffects ends with what is not in effect, because the last line is the one that is read.
func (r Result) writeEffects(w io.Writer) {
	if r.Effects.has(clusterconf.Pending) || r.hasSkippedHosts() {
		fmt.Fprintf(w, "The cluster has generation %d of its settings.\n", r.Generation)
	} else {
		fmt.Fprintf(w, "All hosts have generation %d of the cluster's settings.\n", r.Generation)
	}

	for _, l := range r.LocalLines {
		if l.Wins {
			fmt.Fprintf(w, "%s: %s\n", l.Name, piped.describeLine(l))
		}
	}

	for _, sentence := range r.Effects.describe(piped, clusterconf.Unconfirmed, clusterconf.Pending, clusterconf.Inherited, clusterconf.Overridden) {
		fmt.Fprintln(w, sentence+".")
	}
}

// hasSkippedHosts reports whether the last task has left out a host.
func (r Result) hasSkippedHosts() bool {
	isSkipped := func(h rolloutexec.HostOutcome) bool { return h.State == rolloutexec.Skipped }
	return len(r.Orders) > 0 && slices.ContainsFunc(r.Orders[len(r.Orders)-1].Hosts, isSkipped)
}
