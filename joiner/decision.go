package joiner

import (
	"fmt"
	"slices"
	"strings"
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

// Discreet returns the decision with its discovery token redacted, because anyone who knows the whole token can
// register with it.
func (d Decision) Discreet() Decision {
	return d.mapTokens(func(token string) string {
		isListToken := d.Observation.Discovery.Listed() && token == d.Observation.Discovery.Token
		if token == "" || isListToken || isRedacted(token) {
			return token
		}
		return ShownToken(token)
	})
}

// WithToken restores the token that Discreet redacted. The bootstrap rules need the whole token.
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

// LacksToken reports whether a replay could give another result merely because the token is redacted. The whole
// token is needed to verify the registrations of the initial members.
func (d Decision) LacksToken() bool {
	founder := slices.ContainsFunc(d.Observation.Discovery.Entries, func(e Entry) bool {
		p, err := e.Peer()
		return err == nil && sameURLs(p.URLs, d.Policy.PeerURLs)
	})
	mayBootstrap := founder || len(d.Observation.Clusters) == 0
	return isRedacted(d.Observation.Discovery.Token) && mayBootstrap
}

func isRedacted(token string) bool { return strings.HasSuffix(token, "...") }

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

// facts lists the hypothetical changes that may alter the decision. Changes to the state of the members come first.
func (d Decision) facts() []fact {
	var list []fact
	for i, c := range d.Observation.Clusters {
		for j, m := range c.Members {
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
			h.Reached, h.QuorumConfirmed, h.Silent, h.Unclear, h.Refused, h.Other = m.ClientURLs[0], true, 0, "", false, ""
		})
	}
	if c.ProgressUnknown == "" && !m.Health.Following {
		set("had been caught up with the leader's log", func(h *Health) { h.Following, h.Stalled = true, 0 })
	}
	if verdictOn(d.Policy, c, m) != dead && c.Leader != m.ID {
		set("had been unreachable and without progress for "+d.Policy.DeadAfter.String(), func(h *Health) {
			*h = Health{Match: h.Match, Silent: d.Policy.DeadAfter, Stalled: d.Policy.DeadAfter}
		})
	}
	return list
}

func (d Decision) clusterFacts(c Cluster, cluster func(*Observation) *Cluster) []fact {
	var list []fact
	if c.Intent != nil && c.ownLock(d.Policy) == nil {
		list = append(list, fact{fmt.Sprintf("host %q had not been changing the membership", c.Intent.Name),
			func(_ *Policy, o *Observation) { cluster(o).Intent = nil }})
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

// Foresee is a dry run on a single observation. It predicts the steps of Run, assuming that every step succeeds and
// that no other host changes anything. The last plan is a wait, a refusal, or the etcd configuration.
func Foresee(p Policy, o Observation) []Plan { return RulesJoin.predict(p, o) }

func (r Rules) predict(p Policy, o Observation) []Plan {
	p = r.settle(p, o)
	var plans []Plan
	for len(plans) < maxSteps {
		plan := r.Decide(p, o)
		plans = append(plans, plan)
		if !plan.Step.Changes() {
			break
		}
		o = o.predictAfter(p, plan)
	}
	return plans
}

func (o Observation) predictAfter(p Policy, plan Plan) Observation {
	switch plan.Step {
	case StepRecord:
		id, _ := ParseID(plan.Entry.Key)
		if o.Disk.Unused {
			o.Disk = Disk{State: DiskFresh}
		}
		o.Disk.Record = &Record{Token: o.Discovery.Token, MemberID: id}
	case StepRegister:
		o.Discovery.Entries = append(slices.Clone(o.Discovery.Entries), *plan.Entry)
	case StepArchive:
		before := o.Disk
		o.Disk = Disk{State: DiskFresh}
		if plan.RecordRun {
			o.Disk = before.archivedAs(o.Discovery.Token)
		}
	case StepRecover:
		o.Disk = o.Disk.afterRecovery()
	case StepSnapshot:
		o.Saved = true
	default:
		o.Added = o.Added || plan.Step == StepAdd
		o.Clusters = slices.Clone(o.Clusters)
		for i, c := range o.Clusters {
			if c.ID == plan.Cluster {
				o.Clusters[i] = c.predictAfter(p, plan)
			}
		}
	}
	return o
}

func (c Cluster) predictAfter(p Policy, plan Plan) Cluster {
	c.Members = slices.Clone(c.Members)
	switch plan.Step {
	case StepClaim:
		claimed := *plan.Intent
		claimed.Left, claimed.Lease = Duration(IntentTime), max(claimed.Lease, 1)
		c.Intent = &claimed
		if claimed.Of != nil {
			c.PendingJoin = &claimed
		}
		if claimed.Purpose == ToStop {
			c.Hold = &claimed
		}
	case StepRelease:
		if plan.Intent.Record {
			c.Hold = nil
		} else {
			c.Intent = nil
		}
	case StepMoveLeader:
		c.Leader = plan.Member.ID
	case StepForget:
		c.PendingJoin = nil
	case StepPromote:
		return c.afterPromotion(*plan.Member)
	case StepRemove:
		c.Members = slices.DeleteFunc(c.Members, func(m Member) bool { return m.ID == plan.Member.ID })
	case StepAdd:
		c.Members = append(c.Members, Member{PeerURLs: p.PeerURLs, Learner: plan.Learner})
	case StepUpdate:
		return c.withMember(plan.Member.ID, func(m *Member) { m.PeerURLs = p.PeerURLs })
	}
	return c
}
