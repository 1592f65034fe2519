package joiner

import (
	"cmp"
	"fmt"
	"slices"
)

// Alternative is the plan that would have resulted if a single fact had been different.
type Alternative struct {
	If   string `json:"if"`
	Plan Plan   `json:"plan"`
}

// Alternatives lists the single facts that would have changed the decision, and what
// the decision would have been.
func (d Decision) Alternatives() []Alternative {
	now, facts := d.Replay(), d.facts()
	var list []Alternative
	for _, f := range facts[:min(len(facts), maxFacts)] {
		if plan := f.appliedTo(d).Replay(); !plan.hasEffectOf(now) {
			list = append(list, Alternative{If: f.text, Plan: plan})
		}
	}
	return list
}

// maxFacts limits the number of replays, because a forged observation may list any number of members. A cluster of nine
// has about forty facts.
const maxFacts = 200

// hasEffectOf reports whether two plans make the same change, or end the run in the same way.
func (p Plan) hasEffectOf(other Plan) bool {
	if p.Step.Changes() {
		other.Reason = p.Reason
	}
	return p.SameAs(other)
}

// fact is a hypothetical change to one input of a decision.
type fact struct {
	text   string
	change func(p *Policy, o *Observation)
}

// appliedTo returns the decision with the fact changed. The original stays as it is.
func (f fact) appliedTo(d Decision) Decision {
	o := &d.Observation
	o.Clusters = slices.Clone(o.Clusters)
	for i := range o.Clusters {
		o.Clusters[i].Members = slices.Clone(o.Clusters[i].Members)
	}
	f.change(&d.Policy, o)
	return d
}

// facts lists the hypothetical changes that may alter the decision. Changes to the state of the members come first, in the
// order of their names, because their IDs are random.
func (d Decision) facts() []fact {
	var list []fact
	for i, c := range d.Observation.Clusters {
		for _, m := range slices.SortedStableFunc(slices.Values(c.Members), func(a, b Member) int { return cmp.Compare(a.Name, b.Name) }) {
			j := slices.IndexFunc(c.Members, func(other Member) bool { return other.ID == m.ID })
			list = append(list, d.memberFacts(c, m, func(o *Observation) *Health { return &o.Clusters[i].Members[j].Health })...)
		}
		list = append(list, d.clusterFacts(c, func(o *Observation) *Cluster { return &o.Clusters[i] })...)
	}
	return slices.Concat(list, d.diskFacts(), d.policyFacts())
}

func (d Decision) memberFacts(c Cluster, m Member, health func(*Observation) *Health) []fact {
	who, list := "member "+describe(m), []fact(nil)
	set := func(text string, change func(*Health)) {
		list = append(list, fact{who + " " + text, func(_ *Policy, o *Observation) { change(health(o)) }})
	}

	if m.Health.Reached == "" && m.Started() {
		set("had answered this host", func(h *Health) {
			h.Reached = m.ClientURLs[0]
			h.QuorumConfirmed = true
			h.Unreachable = 0
			h.Unclear = ""
			h.Refused = false
			h.Other = ""
		})
	}

	if c.ProgressUnknown == "" && !m.Health.Following {
		set("had been caught up with the leader's log", func(h *Health) { h.Following, h.Stalled = true, 0 })
	}

	if verdictOn(d.Policy, c, m) != dead && c.Leader != m.ID {
		set("had been unreachable and without progress for "+d.Policy.DeadAfter.String(), func(h *Health) {
			*h = Health{Match: h.Match, Unreachable: d.Policy.DeadAfter, Stalled: d.Policy.DeadAfter}
		})
	}

	return list
}

func (d Decision) clusterFacts(c Cluster, cluster func(*Observation) *Cluster) []fact {
	var list []fact
	if c.Lock != nil && c.ownLock(d.Policy) == nil {
		list = append(list, fact{fmt.Sprintf("host %q had not been changing the membership", c.Lock.Name),
			func(_ *Policy, o *Observation) { cluster(o).Lock = nil }})
	}

	if c.Denied != nil {
		list = append(list, fact{"the cluster had let this host change the membership",
			func(_ *Policy, o *Observation) { cluster(o).Denied = nil }})
	}

	if v := d.Observation.EtcdVersion; c.Version.Known() && v != c.Version {
		list = append(list, fact{fmt.Sprintf("the etcd of this host had been version %s", c.Version),
			func(_ *Policy, o *Observation) { o.EtcdVersion, o.EtcdRelease = c.Version, Release{} }})
	}

	return list
}

func (d Decision) diskFacts() []fact {
	var list []fact
	if d.Observation.Disk.Running {
		list = append(list, fact{"no etcd had run on the data directory", func(_ *Policy, o *Observation) { o.Disk.Running = false }})
	}
	if d.Observation.Disk.State != DiskFresh {
		list = append(list, fact{"the data directory had been empty", func(_ *Policy, o *Observation) { o.Disk = Disk{State: DiskFresh} }})
	}
	return list
}

func (d Decision) policyFacts() []fact {
	var list []fact
	for _, s := range Strategies() {
		if s != d.Policy.Strategy {
			list = append(list, fact{"--join-strategy had been " + string(s), func(p *Policy, _ *Observation) { p.Strategy = s }})
		}
	}

	if c, found := d.Cluster(); found {
		size := len(c.Members) + 1
		list = append(list, fact{fmt.Sprintf("--cluster-size had been %d", size), func(p *Policy, _ *Observation) { p.Size, p.Settled = size, false }})
	}

	if m := d.Plan.Member; m != nil && d.Plan.Step == StepRemove {
		shown := m.Health.downFor(d.Policy)
		list = append(list, fact{fmt.Sprintf("--dead-after had been more than %s", shown.Round()), func(p *Policy, _ *Observation) { p.DeadAfter = shown + 1 }})
	}

	return list
}
