package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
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

	triedBy   int // the number of hosts, once all have tried the change
	addresses screen.Addresses
}

// Difference is the change of one setting. A null value is not set.
type Difference struct {
	Name clusterconf.Name `json:"setting"`
	Flag string           `json:"flag"` // the name that the text and the command line use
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
			Flag:       name.Flag(),
			From:       format.OrNull(before[name]),
			To:         format.OrNull(change[name]),
			hostsValue: commonValue(name, stored.Reports),
		})
	}

	p.Notes = notesOn(change, s, stored, maintained)
	return p
}

func notesOn(change clusterconf.Change, s joiner.Status, stored clusterconfstore.Contents, maintained maintainedHosts,
) (notes []string) {
	for _, m := range rollout.ByName(s.Cluster.Members) {
		host := rolloutexec.HostName(m.Name, m.ID)
		report, hasReported := stored.Reports[m.ID]
		for _, name := range change.Names() {
			if slices.Contains(report.Inherited, name) {
				notes = append(notes, fmt.Sprintf("%s drops the %s that it has inherited.", host, name.Flag()))
			} else if slices.Contains(clusterconf.Removable, name) {
				notes = append(notes, fmt.Sprintf("%s has not inherited %s, and keeps any value of its own.", host, name.Flag()))
			}
		}

		if !change.ConcernsEtcd() && rollout.IsDown(s, m) {
			notes = append(notes, fmt.Sprintf("The etcd of %s is down, so that host takes the settings later, without trying them first.", host))
		}

		// Such a setting may be that of an earlier config set, which was interrupted.
		others := slices.DeleteFunc(report.AwaitingRestart(), func(name clusterconf.Name) bool { return slices.Contains(change.Names(), name) })
		switch {
		case !hasReported:
			notes = append(notes, host+" "+maintained.explain(stored, m.ID)+".")
		case len(others) > 0 && change.ConcernsEtcd():
			for _, name := range others {
				notes = append(notes, fmt.Sprintf("%s runs with another %s, which its restart changes to %s.",
					host, name.Flag(), cmp.Or(withUnit(name, report.Of(name).Value), "the default")))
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

func describeLine(l clusterconf.LocalLine) string {
	host := rolloutexec.HostName(l.Host, l.Member)
	value := format.Printable(strings.TrimSpace("value " + withUnit(l.Name, l.Value)))
	if l.Wins {
		return fmt.Sprintf("host %s keeps its own %s, until you remove it from %s", host, value, format.Printable(l.Place))
	}
	if l.Replaced {
		return fmt.Sprintf("on host %s, this overrides the %s in %s; that line stays, and applies again if you edit it",
			host, value, format.Printable(l.Place))
	}
	if l.Place == "" {
		return fmt.Sprintf("on host %s, this replaces the default %s", host, value)
	}
	return fmt.Sprintf("on host %s, this replaces the %s that setup has written to %s", host, value, format.Printable(l.Place))
}

func (r Result) hasPlan() bool { return len(r.Orders) > 0 || (r.FullCluster != nil && r.Complete) }

// hasSkippedHosts reports whether the last task has left out a host.
func (r Result) hasSkippedHosts() bool {
	isSkipped := func(h rolloutexec.HostOutcome) bool { return h.State == rolloutexec.Skipped }
	return len(r.Orders) > 0 && slices.ContainsFunc(r.Orders[len(r.Orders)-1].Hosts, isSkipped)
}
