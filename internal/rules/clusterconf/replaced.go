package clusterconf

import (
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// A host's own value overrides the cluster's, so that one host can be an exception. But a playbook writes the same line
// into etcd's file on every host, and writes it back after an edit. If all members have the same value, none is an
// exception, and the record notes that value as replaced. A line in etcd's own files then yields for as long as it has
// that value, so a deliberate edit still wins.

// Replaced has the hosts' own values that yield to the cluster's settings.
type Replaced Values

// yieldingWith returns the settings that yield to the cluster's value of one. The mode of the compaction is the unit of
// its retention, so it yields only together with that.
func yieldingWith(name Name) []Name {
	switch {
	case name == CompactionRetention:
		return []Name{CompactionMode, CompactionRetention}
	case name == CompactionMode || !name.IsEtcds():
		return nil
	}
	return []Name{name}
}

// After returns the record after a change, in the same generation. If all members have the same value of their own for
// a setting that the change sets differently, it notes that value as replaced.
func (r Record) After(c Change, members []joiner.Member, reports map[joiner.ID]Report) Record {
	hosts := Heir{Members: members, Reports: reports}.reporting()
	canNote := !slices.ContainsFunc(members, func(m joiner.Member) bool { _, hasReported := reports[m.ID]; return !hasReported })

	after := Record{Cluster: r.Cluster, Generation: r.Generation, Values: c.Apply(r.Values), Replaced: Replaced{}}
	for name := range after.Values {
		names := yieldingWith(name)
		noted := r.Replaced
		own, isCommon := commonLines(names, hosts)
		changesAllHosts := isCommon && c.Has(name) && !own.equal(names, after.Values)
		if canNote && changesAllHosts {
			noted = own
		}

		for _, name := range names {
			if noted[name] != "" {
				after.Replaced[name] = noted[name]
			}
		}
	}

	return after
}

// commonLines returns the values that all hosts have, if some have them from lines that can yield.
func commonLines(names []Name, hosts []reportingHost) (_ Replaced, isCommon bool) {
	own := Replaced{}
	for _, name := range names {
		value, differs := common(hosts, func(h reportingHost) string { return h.value(name) })
		if differs {
			return nil, false
		}
		own[name] = value
	}
	return own, slices.ContainsFunc(hosts, func(h reportingHost) bool { return h.report.canYield(names) })
}

// canYield reports whether the host has a line for any of these settings, and all such lines can yield.
func (r Report) canYield(names []Name) bool {
	hasLine := func(name Name) bool { return r.Settings[name].Source == FromHost && r.Settings[name].Value != "" }
	stays := func(name Name) bool { return hasLine(name) && !r.Settings[name].CanYield }
	return slices.ContainsFunc(names, hasLine) && !slices.ContainsFunc(names, stays)
}

func (r Replaced) equal(names []Name, v Values) bool {
	return !slices.ContainsFunc(names, func(name Name) bool { return r[name] != v.orDefault(name) })
}

// Yielding returns the settings whose lines on a host yield to the cluster's values.
func (r Replaced) Yielding(cluster Values, own Report) (all []Name) {
	differs := func(name Name) bool { return reportingHost{report: own}.value(name) != r[name] }
	for _, name := range cluster.Names() {
		if names := yieldingWith(name); own.canYield(names) && !slices.ContainsFunc(names, differs) {
			all = append(all, names...)
		}
	}
	return all
}

// WithYielding returns reports in which the lines that will yield to this record are marked as replaced, as if the cluster
// had been the source of the present values.
func (r Record) WithYielding(reports map[joiner.ID]Report) map[joiner.ID]Report {
	marked := map[joiner.ID]Report{}
	for id, report := range reports {
		yielding := r.Replaced.Yielding(r.Values, report)
		report.Settings = maps.Clone(report.Settings)
		for _, name := range yielding {
			v := report.Settings[name]
			v.Replaces = Line{Value: v.Value, Place: v.Place}
			v.Source = FromCluster
			v.Place = ""
			report.Settings[name] = v
		}
		marked[id] = report
	}
	return marked
}

// replacedPrefix marks the entries of Replaced in a proposal.
const replacedPrefix = "replaced:"

// Proposal returns the values for a single start, together with the lines that yield to them.
func (r Replaced) Proposal(v Values) Values {
	all := Values{}
	maps.Copy(all, v)
	for name, value := range r {
		all[replacedPrefix+name] = value
	}
	return all
}

// With returns r with what a Proposal adds to it.
func (r Replaced) With(proposal Values) Replaced {
	all := Replaced{}
	maps.Copy(all, r)
	for key, value := range proposal {
		if name, isReplaced := strings.CutPrefix(string(key), replacedPrefix); isReplaced {
			all[Name(name)] = value
		}
	}
	return all
}

// Text returns the form in which a rolling operation carries the values.
func (r Replaced) Text() string { return Values(r).Text() }

// ParseReplaced is the inverse of Text. The values are only compared, so any that a host may have is valid.
func ParseReplaced(text string) Replaced {
	r := Replaced{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		r[Name(name)] = value
	}
	return r
}
