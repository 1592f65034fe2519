package clusterconf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Change is what config set or config unset asks for. An empty value unsets its setting.
type Change Values

// Names returns the settings of the change, sorted.
func (c Change) Names() []Name { return Values(c).Names() }

// ConcernsEtcd reports whether members may have to restart.
func (c Change) ConcernsEtcd() bool { return slices.ContainsFunc(c.Names(), Name.IsEtcds) }

// Apply returns the values after the change.
func (c Change) Apply(before Values) Values {
	after := Values{}
	maps.Copy(after, before)
	maps.Copy(after, c)
	maps.DeleteFunc(after, func(_ Name, value string) bool { return value == "" })
	return after
}

// Has reports whether the change sets or unsets a setting.
func (c Change) Has(name Name) bool {
	_, has := c[name]
	return has
}

// ReportAfter returns what a host will report once it has the change. A report does not show a line of setup that has
// yielded to the cluster, so the caller passes those as ofSetup.
func (c Change) ReportAfter(r Report, ofSetup Values) Report {
	inherited := Values{}
	for name, v := range r.Settings {
		if v.Source == FromMembers {
			inherited[name] = v.Value
		}
	}

	stillInherited := Inheritance{Values: inherited}.Below(Values(c)).Values

	after := map[Name]HostValue{}
	maps.Copy(after, r.Settings)
	for _, s := range Settings {
		source := r.Of(s.Name).Source
		line := r.Of(s.Name).Replaces
		losesValue := (source == FromCluster && c.Has(s.Name)) || (source == FromMembers && stillInherited[s.Name] == "")
		switch {
		case c[s.Name] != "" && source != FromHost:
			after[s.Name] = HostValue{Value: c[s.Name], Source: FromCluster}
		case losesValue && line.Value != "":
			after[s.Name] = HostValue{Value: line.Value, Source: FromHost, Place: line.Place}
		case losesValue && ofSetup[s.Name] != "":
			after[s.Name] = HostValue{Value: ofSetup[s.Name], Source: FromSetup}
		case losesValue:
			delete(after, s.Name)
		}
	}

	r.Settings = after
	return r
}

// Check returns an error if the change is incomplete, or if its values are not allowed.
func (c Change) Check(before Values, reports map[joiner.ID]Report) error {
	if err := c.Apply(before).Check(); err != nil {
		return err
	}
	return c.checkRetentionUnit(before, reports)
}

// checkRetentionUnit keeps 10000 revisions from turning into 10000 hours, and one hour into one revision. etcd takes the
// unit of a bare number from the mode.
func (c Change) checkRetentionUnit(before Values, reports map[joiner.ID]Report) error {
	after := c.Apply(before)
	retention := number(after[CompactionRetention])
	namesOnlyOne := c.Has(CompactionMode) != c.Has(CompactionRetention)
	if retention == 0 || !namesOnlyOne {
		return nil
	}

	from := before.orDefault(CompactionMode)
	for _, r := range reports {
		v := r.Of(CompactionMode)
		goesWithRetention := v.Source == FromMembers || v.Replaces.Value != ""
		if goesWithRetention && v.Value == "revision" {
			from = v.Value
		}
	}

	units := map[string]string{"periodic": "hours", "revision": "revisions"}
	if to := after.orDefault(CompactionMode); to != from {
		return fmt.Errorf("%s=%d would count %s instead of %s, because %s would become %s: set or unset both in one command",
			CompactionRetention, retention, units[to], units[from], CompactionMode, to)
	}

	return nil
}

// LocalLine is a line on one host that sets what the change sets too.
type LocalLine struct {
	Member joiner.ID `json:"id"`
	Host   string    `json:"name"`
	Name   Name      `json:"setting"`
	Value  string    `json:"value"`
	Place  string    `json:"place"`
	// Wins is false for the default that setup has written, and for a line that is Replaced.
	Wins     bool `json:"wins"`
	Replaced bool `json:"replaced,omitempty"`
}

// LocalLines returns the lines that override the change, or that yield to it. It omits those that a host needs
// after a reinstallation, because the operator is told to remove the others.
func (c Change) LocalLines(members []joiner.Member, reports map[joiner.ID]Report) []LocalLine {
	lines := []LocalLine{}
	for _, name := range c.Names() {
		for _, m := range members {
			v := reports[m.ID].Of(name)
			yields := v.Source == FromSetup && c[name] != "" && c[name] != v.Value
			line := LocalLine{Member: m.ID, Host: m.Name, Name: name, Value: v.Value, Place: v.Place, Wins: !yields}
			switch {
			case v.Replaces.Value != "":
				line.Value = v.Replaces.Value
				line.Place = v.Replaces.Place
				line.Wins = c[name] == ""
				line.Replaced = !line.Wins
			case v.Source != FromHost && !yields, reports[m.ID].needsOwnLine(name, c[name]):
				continue
			}
			lines = append(lines, line)
		}
	}
	return lines
}

// CheckHarm returns an error if the change would harm the running cluster in a way that a trial start cannot show, because
// the trial has neither data nor peers.
func (c Change) CheckHarm(before Values, members []joiner.Member, reports map[joiner.ID]Report) error {
	var slowestHeartbeat int64
	for _, r := range reports {
		slowestHeartbeat = max(slowestHeartbeat, number(r.Of(HeartbeatInterval).Value))
	}

	slowestHeartbeat = max(slowestHeartbeat, number(before[HeartbeatInterval]))

	after := c.Apply(before)
	for _, m := range members {
		next := func(name Name) int64 { // a replaced line applies again once the cluster has no value
			return cmp.Or(number(after[name]), number(reports[m.ID].Of(name).Replaces.Value), number(after.orDefault(name)))
		}
		quota := next(Quota)
		election := next(ElectionTimeout)

		// A value that is set also reaches the next new host, even if all present hosts override it.
		reaches := func(name Name) bool {
			value, isChanged := c[name]
			return isChanged && (value != "" || reports[m.ID].Of(name).Source != FromHost)
		}

		switch size := m.Details.DBSize; {
		case reaches(Quota) && quota > 0 && quota < size+size/10: // etcd raises NOSPACE before a write would reach the quota
			return fmt.Errorf("a quota of %s would stop all writes, because the database of %q already has %s: choose a larger one",
				format.Bytes(quota), m.Name, format.Bytes(size))
		case reaches(ElectionTimeout) && election < 2*slowestHeartbeat:
			return fmt.Errorf("a member with an election timeout of %d ms would keep calling elections while the leader still has a heartbeat "+
				"interval of %d ms: first lower %s, in a command of its own", election, slowestHeartbeat, HeartbeatInterval)
		}
	}

	return nil
}
