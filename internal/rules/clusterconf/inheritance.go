package clusterconf

import (
	"fmt"
	"maps"
	"slices"
)

// Inheritance is what a new host has taken over from the other members: see Heir. It ranks below the host's own
// configuration, and below the cluster's record.
type Inheritance struct {
	// Due means that the host has yet to inherit, from the cluster that it joins or from the snapshot that it restores.
	Due       bool      `json:"due,omitempty"`
	Values    Values    `json:"settings,omitempty"`
	Listeners Listeners `json:"listeners,omitzero"`
	// OutgrownQuota is a quota in the record that all members override. The inherited quota ranks above that one value.
	OutgrownQuota string `json:"outgrown_quota,omitempty"`
}

// IsTuning reports whether a setting can be inherited. A report may be replayed, so that excludes whatever directs backups,
// goes into certificates, or decides when a member is removed.
func (n Name) IsTuning() bool {
	ours := []Name{
		"ELASTIC_ETCD_DEFRAG", "ELASTIC_ETCD_DEFRAG_HOURS",
		"ELASTIC_ETCD_SNAPSHOT_BUDGET", "ELASTIC_ETCD_SNAPSHOT_CHANGES_EVERY", "ELASTIC_ETCD_SNAPSHOT_KEEP",
	}
	return n.IsEtcds() || slices.Contains(ours, n)
}

// IsEmpty reports whether the inheritance sets nothing.
func (i Inheritance) IsEmpty() bool { return len(i.Values) == 0 && i.Listeners == Listeners{} }

// Names returns the inherited settings, sorted.
func (i Inheritance) Names() []Name { return i.descriptions().Names() }

// Describe returns a phrase for each inherited setting.
func (i Inheritance) Describe() (phrases []string) {
	all := i.descriptions()
	for _, name := range all.Names() {
		phrases = append(phrases, all[name])
	}
	return phrases
}

func (i Inheritance) descriptions() Values {
	all := Values{}
	for name, value := range i.Values {
		all[name] = string(name) + "=" + value
	}

	l := i.Listeners
	if l.Loopback {
		all[ClientURLs] = "the client port on 127.0.0.1"
	}

	if l.Metrics.Port != 0 {
		all[MetricsURLs] = fmt.Sprintf("port %d for metrics", l.Metrics.Port)
	}

	if l.V2 {
		all[V2API] = string(V2API) + "=true"
	}

	if l.Gateway != "" {
		all[Gateway] = string(Gateway) + "=" + string(l.Gateway)
	}

	return all
}

// Below returns what remains of the inheritance below values that take precedence. An empty value removes its setting, as
// in a Change. The mode and the retention of the compaction go together, so that hours never turn into revisions.
func (i Inheritance) Below(above Values) Inheritance {
	has := func(name Name) bool {
		value, found := above[name]
		isOutgrown := name == Quota && value != "" && value == i.OutgrownQuota
		return found && !isOutgrown
	}

	rest := i.Values.Known()
	maps.DeleteFunc(rest, func(name Name, _ string) bool { return has(name) || !name.IsTuning() })

	changesMode := has(CompactionMode) && above.orDefault(CompactionMode) != i.Values.orDefault(CompactionMode)
	if changesMode || rest[CompactionRetention] == "" {
		delete(rest, CompactionMode)
		delete(rest, CompactionRetention)
	}

	i.Values = rest

	l := &i.Listeners
	l.Loopback = l.Loopback && !has(ClientURLs)
	l.V2 = l.V2 && !has(V2API)
	if has(MetricsURLs) {
		l.Metrics = Port{}
	}

	if isValid := l.Gateway == On || l.Gateway == Off; has(Gateway) || !isValid {
		l.Gateway = ""
	}

	return i
}

// UsableWith is like Below, for all other values of a start. It also drops timers that etcd would reject beside those.
func (i Inheritance) UsableWith(others Values) Inheritance {
	i = i.Below(others)

	all := Change(others).Apply(i.Values)
	if number(all.orDefault(ElectionTimeout)) < 5*number(all.orDefault(HeartbeatInterval)) {
		delete(i.Values, ElectionTimeout)
		delete(i.Values, HeartbeatInterval)
	}
	return i
}

// WithCompactionOf returns i with the compaction of another inheritance, if that has one.
func (i Inheritance) WithCompactionOf(other Inheritance) Inheritance {
	if other.Values[CompactionRetention] != "" {
		i.Values = Change{CompactionMode: other.Values[CompactionMode], CompactionRetention: other.Values[CompactionRetention]}.Apply(i.Values)
	}
	return i
}

// Disinherits returns the settings that the change unsets, and that some host has inherited.
func (c Change) Disinherits(reports []Report) []Name {
	return slices.DeleteFunc(c.Names(), func(name Name) bool {
		isInherited := slices.ContainsFunc(reports, func(r Report) bool { return slices.Contains(r.Inherited, name) })
		return c[name] != "" || !isInherited
	})
}
