package joiner

import (
	"slices"
)

// Rules selects the decision function of a command. All of these functions depend only on plain data, so a run can
// be replayed from its observations.
type Rules string

// The sets of rules.
const (
	RulesJoin    Rules = "join" // elastic-etcd without a command, and elastic-etcd apply
	RulesPromote Rules = "promote"
	RulesLeave   Rules = "leave"
	RulesEvict   Rules = "evict"
	RulesHold    Rules = "hold"
	RulesRestart Rules = "restart"
	RulesDefrag  Rules = "defrag"
	RulesRepair  Rules = "repair"
	RulesRestore Rules = "restore"

	RulesPowerOff Rules = "power-off" // leave --at-poweroff
)

// Decision is a plan together with all the input from which it was decided.
type Decision struct {
	Rules       Rules
	Policy      Policy
	Observation Observation
	Plan        Plan
}

// settle copies into the policy the facts that later observations will no longer show, such as the size of the cluster
// before a removal.
func (r Rules) settle(p Policy, o Observation) Policy {
	switch r {
	case RulesHold, RulesRestart, RulesDefrag:
		return p.settleLockOwner(o)
	case RulesLeave, RulesPowerOff:
		return p.SettleLeave(o)
	case RulesEvict:
		return p.settleEvict(o)
	}
	return p.Settle(o)
}

// Decide calls the decision function that r selects. An unknown value is treated as RulesJoin.
func (r Rules) Decide(p Policy, o Observation) Plan {
	switch r {
	case RulesPromote:
		return DecidePromotion(p, o)
	case RulesLeave:
		return DecideLeave(p, o)
	case RulesPowerOff:
		return DecidePowerOff(p, o)
	case RulesEvict:
		return DecideEvict(p, o)
	case RulesHold:
		return DecideHold(p, o)
	case RulesRestart:
		return DecideRestart(p, o)
	case RulesDefrag:
		return DecideDefrag(p, o)
	case RulesRepair:
		return DecideRepair(p, o)
	case RulesRestore:
		return DecideRestore(p, o)
	}

	return Decide(p, o)
}

// Replay returns what this version of the rules decides for the recorded input.
func (d Decision) Replay() Plan { return d.Rules.Decide(d.Policy, d.Observation) }

// SameAs reports whether two plans take the same action for the same reason. Their texts may differ.
func (p Plan) SameAs(other Plan) bool {
	return p.Step == other.Step && p.Reason == other.Reason && p.Exit == other.Exit && p.Learner == other.Learner &&
		p.RecordRun == other.RecordRun && p.Cluster == other.Cluster && p.memberID() == other.memberID()
}

func (p Plan) memberID() ID {
	if p.Member == nil {
		return 0
	}
	return p.Member.ID
}

// Cluster returns the cluster that the decision is about.
func (d Decision) Cluster() (Cluster, bool) {
	if c, found := d.Observation.cluster(d.Plan.Cluster); found {
		return c, true
	}
	if len(d.Observation.Clusters) == 1 {
		return d.Observation.Clusters[0], true
	}
	return Cluster{}, false
}

// Concerns reports whether a decision is about the member with this name or ID. That is the case if the plan
// changes the member, or if the member's host made the decision.
func (d Decision) Concerns(who string) bool {
	is := func(name string, id ID) bool {
		hasID := id != 0 && who == id.String()
		return who == name || hasID
	}
	if m := d.Plan.Member; m != nil && is(m.Name, m.ID) {
		return true
	}
	c, _ := d.Cluster()
	own := slices.IndexFunc(c.Members, func(m Member) bool { return sameURLs(m.PeerURLs, d.Policy.PeerURLs) })
	isOwnEntry := own >= 0 && is(d.Policy.Name, c.Members[own].ID)
	return is(d.Policy.Name, d.Observation.Disk.MemberID) || isOwnEntry
}
