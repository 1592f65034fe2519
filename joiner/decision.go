package joiner

import (
	"slices"
	"strings"
)

// Rules names the rules that decide, one set for each command. They are functions of
// plain data, so a run can be replayed from its observations.
type Rules string

// The sets of rules.
const (
	RulesJoin    Rules = "join" // of elastic-etcd without a command, and of apply
	RulesPromote Rules = "promote"
	RulesLeave   Rules = "leave"
	RulesEvict   Rules = "evict"
	RulesHold    Rules = "hold"
	RulesRestart Rules = "restart"
	RulesDefrag  Rules = "defrag"
	RulesRepair  Rules = "repair"
	RulesRestore Rules = "restore"

	RulesPowerOff Rules = "power-off" // of leave --at-poweroff
)

// Decision is a plan with all that it rests on.
type Decision struct {
	Rules       Rules
	Policy      Policy
	Observation Observation
	Plan        Plan
}

// settle keeps in the policy what later observations no longer show.
func (r Rules) settle(p Policy, o Observation) Policy {
	switch r {
	case RulesHold, RulesRestart, RulesDefrag:
		return p.settleHold(o)
	case RulesLeave, RulesPowerOff:
		return p.SettleLeave(o)
	case RulesEvict:
		return p.settleEvict(o)
	}
	return p.Settle(o)
}

// Decide applies the rules. Unknown ones are those of a join.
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

// Replay returns what these rules decide today on the same facts.
func (d Decision) Replay() Plan { return d.Rules.Decide(d.Policy, d.Observation) }

// SameAs reports whether two plans do the same for the same reason. Texts may differ.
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

// Discreet returns the decision with a shortened discovery token: its holder can
// register.
func (d Decision) Discreet() Decision {
	return d.mapTokens(func(token string) string {
		if token == "" || d.Observation.Discovery.Listed() && token == d.Observation.Discovery.Token || shortened(token) {
			return token
		}
		return ShownToken(token)
	})
}

// WithToken puts the token back that Discreet shortened. Rules about founders need it.
func (d Decision) WithToken(token string) Decision {
	if token == "" {
		return d
	}
	short := ShownToken(token)
	return d.mapTokens(func(shown string) string {
		if shown == short {
			return token
		}
		return shown
	})
}

// LacksToken reports whether a replay may differ only because the token is shortened: it
// proves which registrations are those of founders.
func (d Decision) LacksToken() bool {
	founder := slices.ContainsFunc(d.Observation.Discovery.Entries, func(e Entry) bool {
		p, err := e.Peer()
		return err == nil && sameURLs(p.URLs, d.Policy.PeerURLs)
	})
	return shortened(d.Observation.Discovery.Token) && (founder || len(d.Observation.Clusters) == 0)
}

func shortened(token string) bool { return strings.HasSuffix(token, "...") }

// mapTokens replaces each token in a copy of the decision.
func (d Decision) mapTokens(change func(string) string) Decision {
	o := &d.Observation
	o.Discovery.Token = change(o.Discovery.Token)
	if o.Disk.Record != nil {
		r := *o.Disk.Record
		r.Token, o.Disk.Record = change(r.Token), &r
	}
	if d.Plan.Config != nil {
		c := *d.Plan.Config
		c.InitialClusterToken, d.Plan.Config = change(c.InitialClusterToken), &c
	}
	return d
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

// Concerns reports whether a decision is about a member, by its name or ID: it is
// changed, or it is the one of the host that decided.
func (d Decision) Concerns(who string) bool {
	is := func(name string, id ID) bool { return who == name || id != 0 && who == id.String() }
	if m := d.Plan.Member; m != nil && is(m.Name, m.ID) {
		return true
	}
	c, _ := d.Cluster()
	own := slices.IndexFunc(c.Members, func(m Member) bool { return sameURLs(m.PeerURLs, d.Policy.PeerURLs) })
	return is(d.Policy.Name, d.Observation.Disk.MemberID) || own >= 0 && is(d.Policy.Name, c.Members[own].ID)
}
