package clusterconf

import "cmp"

// Process is what a member's running etcd says about itself. A zero number is unknown.
type Process struct {
	IsUp    bool
	Started int64 // in milliseconds since 1970, by the clock of its host
	Quota   int64
}

// ContradictsQuota reports whether etcd is known to run with another quota than this value of the setting.
func (p Process) ContradictsQuota(value string) bool {
	return p.Quota != 0 && p.Quota != cmp.Or(number(value), number(Values{}.orDefault(Quota)))
}

// Freshness says whether a report describes the etcd that runs now. A report stays in the cluster when its host fails, or
// stops running maintain.
type Freshness string

// The degrees of freshness.
const (
	Current      Freshness = "current"
	Stale        Freshness = "stale" // etcd has restarted since
	MemberDown   Freshness = "down"
	Unverifiable Freshness = "unverifiable" // the report or the member does not say when etcd started
)

// FreshnessFor compares the process that the report describes with the running one.
func (r Report) FreshnessFor(p Process) Freshness {
	switch {
	case !p.IsUp:
		return MemberDown
	case r.Started == 0 || p.Started == 0:
		return Unverifiable
	case r.Started != p.Started:
		return Stale
	}
	return Current
}

// Effect says whether one of the cluster's settings is in effect on a host, or why not.
type Effect string

// The effects.
const (
	InEffect    Effect = "in-effect"
	Overridden  Effect = "overridden"  // the host has another value of its own
	Inherited   Effect = "inherited"   // the host has missed the config unset that removes its inherited value
	Pending     Effect = "pending"     // the host has not reported this generation, which maintain fetches
	Unconfirmed Effect = "unconfirmed" // the host's own files yield this value, but may have changed since etcd started
	Outdated    Effect = "outdated"    // etcd runs with another value, or has restarted since its host has checked
	NotRunning  Effect = "down"
)

// EffectOf judges a setting on one host, after the hosts were asked to apply the record and to renew their reports.
func (r Record) EffectOf(name Name, report Report, p Process) Effect {
	own := report.Of(name)
	wanted := r.Values.orDefault(name)

	switch {
	case name.IsEtcds() && !p.IsUp:
		return NotRunning
	case own.Source == FromHost && own.Value != wanted:
		return Overridden
	case own.Source == FromMembers && r.Values[name] == "":
		return Inherited
	case own.Source == FromMembers && report.Generation == r.Generation: // see Inheritance.OutgrownQuota
		return Overridden
	}

	if name.IsEtcds() {
		if effect := effectOnEtcd(name, wanted, report, p); effect != InEffect {
			return effect
		}
	}

	if report.Generation < r.Generation {
		return Pending
	}

	return InEffect
}

// effectOnEtcd prefers etcd's own answer to the report, but etcd publishes only its quota.
func effectOnEtcd(name Name, wanted string, report Report, p Process) Effect {
	own := report.Of(name)
	freshness := report.FreshnessFor(p)

	switch {
	case name == Quota && p.ContradictsQuota(wanted):
		return Outdated
	case name == Quota && p.Quota != 0:
		return InEffect
	case own.AwaitsRestart || freshness == Stale:
		return Outdated
	case own.Source != FromCluster && freshness == Unverifiable:
		return Unconfirmed
	}

	return InEffect
}
