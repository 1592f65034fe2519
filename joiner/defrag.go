package joiner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A member serves no client while it is defragmented. So its host takes the hold, like one that
// reboots, but only the intent and not the record: the intent of a run that was killed expires.

// Defrag has the settings of one run that may defragment this host's member.
type Defrag struct {
	// Run tells the intent of this run from those of other runs on this host.
	Run string `json:"run"`
	// Now skips the thresholds and the window.
	Now bool `json:"now,omitempty"`
	// Hours is the window, and Began the time of the day at which the run began.
	Hours Hours    `json:"hours,omitzero"`
	Began Duration `json:"began,omitempty"`
	// Quota is the limit of the database in bytes, for a member that does not report it.
	Quota int64 `json:"quota,omitempty"`
	// Despite lists the risks that the operator accepts.
	Despite []Risk `json:"despite,omitempty"`
}

// Risk is a reason against a defragmentation that an operator can overrule.
type Risk string

// The risks.
const (
	RiskFewMembers Risk = "few-members" // no quorum of other voters serves the clients meanwhile
	RiskDefect     Risk = "defect"      // see Member.DefragDefect
)

const (
	// A small database is not worth the pause. The first two are the limits of OpenShift's operator.
	worthwhileSize = 100e6 // bytes
	worthwhileFree = 45    // percent of the file
	nearQuota      = 80    // percent of the quota
	nearQuotaFree  = 20    // percent of the file
	// roomBesideCopy is what the log may need meanwhile: one more file of the WAL.
	roomBesideCopy = 64 << 20 // bytes
)

// due reports whether enough of a database is free. One that takes half of its quota is never small.
func (d Defrag) due(db Details) bool {
	if db.DBInUse == 0 { // unknown before etcd 3.4
		return false
	}
	size := float64(db.DBSize)
	free, ofQuota := 100*float64(db.unused())/size, 0.0
	if quota := cmp.Or(db.DBQuota, d.Quota); quota > 0 {
		ofQuota = 100 * size / float64(quota)
	}
	return (size > worthwhileSize || ofQuota >= 50) && free >= worthwhileFree || ofQuota >= nearQuota && free >= nearQuotaFree
}

// NeedsQuota reports whether the quota is unknown, and could make a defragmentation due.
func (d Defrag) NeedsQuota(db Details) bool {
	const leastQuota = 1 << 20 // bytes: nobody sets less
	full := Defrag{Quota: max(db.DBSize, leastQuota)}
	return db.DBQuota == 0 && d.Quota == 0 && !d.due(db) && full.due(db)
}

func (d Details) unused() int64 { return d.DBSize - d.DBInUse }

// DecideDefrag returns the next plan of a host that keeps the database of its member small. It is a
// pure function, like Decide. It ends with StepDefragment, or with StepDone if nothing is due.
func DecideDefrag(p Policy, o Observation) Plan {
	plan := decideDefrag(p, o)
	plan.Detail = defragDetails[plan.Reason]
	return plan
}

// defragDetails are the reasons of a defragmentation, by the reasons of a hold that programs know it by.
var defragDetails = map[Reason]Reason{HoldRefused: DefragRefused, HoldDone: DefragDone}

func decideDefrag(p Policy, o Observation) Plan {
	s, _ := StatusOf(p, o)
	own, _ := s.Cluster.member(s.Self)
	d := defragmenting{*cmp.Or(p.Defrag, &Defrag{}), p, o, s, s.Cluster, own}
	switch {
	case !d.Now && (own.Learner || !d.due(own.Details)):
		return Plan{Step: StepDone, Reason: HoldDone, Text: "no defragmentation is due"}
	case !d.Now && !d.Hours.has(d.Began+o.Elapsed):
		return Plan{Step: StepDone, Reason: HoldDone, Text: fmt.Sprintf("the defragmentation is postponed until the hours %s", d.Hours)}
	case o.shutOut(p) != nil:
		return *o.shutOut(p)
	case !s.Quorum:
		return WhyNot(p, o)
	}
	return *cmp.Or(d.unfit(), d.withoutConsent(), d.withoutRoom(), d.othersFirst(), d.withoutTolerance(), d.next())
}

// defragmenting is a host whose database is due, in a cluster with a quorum.
type defragmenting struct {
	Defrag
	p   Policy
	o   Observation
	s   Status
	c   Cluster
	own Member
}

// unfit refuses what neither waiting nor consent changes.
func (d defragmenting) unfit() *Plan {
	const not = "this host's member is not defragmented: "
	switch {
	case d.s.Data != OwnMember || !d.o.Disk.Running || d.o.runsCopy(d.p, d.own):
		return notNow(HoldRefused, not+fmt.Sprintf("no member of cluster %s runs on the data directory %q", d.c.ID, d.p.DataDir),
			advise("start etcd, or pass its data directory (%s)", flagDataDir))
	case d.c.API == "v2":
		return refuse(HoldRefused, not+"etcd 2 has no database", "upgrade etcd")
	case d.own.Learner:
		return notNow(HoldRefused, not+"it is a learner", "promote it first: elastic-etcd promote")
	case slices.Equal(d.s.Alarms(), []string{"NOSPACE"}):
		return notNow(HoldRefused, not+"the NOSPACE alarm is raised, so the cluster cannot store the defragmentation lock", "run: elastic-etcd maintain --nospace")
	case len(d.s.Alarms()) > 0:
		return notNow(HoldRefused, not+"the cluster has the alarm "+strings.Join(d.s.Alarms(), ", "), "remove its cause first: elastic-etcd status names the member")
	case d.c.deniesIntent():
		return d.c.denial(d.p, "record a defragmentation")
	case d.c.NoIntent != "":
		return refuse(HoldRefused, not+"the cluster cannot store the defragmentation lock: "+d.c.NoIntent, "remove the cause, then run this again")
	}
	return nil
}

// withoutConsent refuses a risk that the operator has not accepted.
func (d defragmenting) withoutConsent() *Plan {
	var risks, all []string
	reason := HoldRefused
	accepted := func(r Risk) bool {
		all = append(all, string(r))
		return slices.Contains(d.Despite, r)
	}
	if d.s.Voters < 3 && !accepted(RiskFewMembers) {
		risks = append(risks, "the cluster has fewer than three voters, so its clients may have to wait during the defragmentation")
	}
	if defect, has := d.own.DefragDefect(); has && !accepted(RiskDefect) {
		reason = EtcdDefect
		risks = append(risks, fmt.Sprintf("with etcd %s, %s (%s, fixed in %s)", d.own.release(), defect.Effect, defect.Name, strings.Join(defect.Fixed(), ", ")))
	}
	if risks == nil {
		return nil
	}
	plan := refuse(reason, "this host's member is defragmented only with your consent: "+strings.Join(risks, "; and "),
		advise("remove the cause, or accept the risk: %s=%s", flagDefragDespite, strings.Join(all, ",")))
	plan.unconsented = true
	return plan
}

// NeedsConsent reports whether a defragmentation is refused for a risk that an operator can accept.
func (p Plan) NeedsConsent() bool { return p.unconsented }

// withoutRoom refuses if the disk may not take the copy that etcd writes. Some releases end if it does not.
func (d defragmenting) withoutRoom() *Plan {
	if needed := d.own.Details.CopySize() + roomBesideCopy; d.o.Disk.Free < needed {
		return notNow(DataNoSpace, fmt.Sprintf("%d MB are free for %q, and a defragmentation needs %d MB", d.o.Disk.Free/1e6, d.p.DataDir, needed/1e6),
			"free some space on that disk, but delete nothing in the data directory")
	}
	return nil
}

// othersFirst waits for other hosts, and for an operator who holds this one.
func (d defragmenting) othersFirst() *Plan {
	holder, held := d.c.Holder()
	switch {
	case d.c.inFlight(d.p):
		plan := d.c.inFlightPlan()
		plan.queued = d.c.Intent.Purpose == ToDefragment || d.c.Intent.Purpose == ToCompare
		return plan
	case held && holder.ID == d.own.ID:
		return wait(JoinInFlight, "this host holds the restart lock, so its etcd may stop at any time: the defragmentation waits",
			"restart etcd; if the restart is no longer planned, run: elastic-etcd hold --release")
	}
	return d.c.heldAgainst(d.own)
}

// withoutTolerance waits until all voters serve. That a voter follows is not enough: its log also
// does while it is defragmented, as after a run that was killed.
func (d defragmenting) withoutTolerance() *Plan {
	for _, m := range d.c.onlyVoters() {
		if !d.s.Takes(m) || !m.Health.QuorumConfirmed {
			return wait(QuorumAtRisk, fmt.Sprintf("member %s is not caught up with the leader, or does not answer this host: the defragmentation waits", describe(m)), statusHint)
		}
	}
	if may, why := d.s.MayStop(); !may && d.s.Voters >= 3 {
		return wait(QuorumAtRisk, "this host's member must not be paused: "+why, d.s.stopHint())
	}
	return nil
}

// next returns the steps of a host whose turn it is.
func (d defragmenting) next() *Plan {
	c, db := d.c, d.own.Details
	if plan := c.ensureIntent(d.p, Intent{Purpose: ToDefragment, Member: d.own.ID, Run: d.Run}); plan != nil {
		return plan
	}
	others := slices.DeleteFunc(c.onlyVoters(), func(m Member) bool { return m.ID == d.own.ID })
	if c.Leader == d.own.ID && len(others) > 0 { // while a leader is blocked, no member renews a lease
		next := slices.MaxFunc(others, func(a, b Member) int { // one with a compact database need not hand over soon
			return cmp.Or(c.compareAsLeaders(d.own.ID, a, b), cmp.Compare(b.Details.unused(), a.Details.unused()))
		})
		return &Plan{Step: StepMoveLeader, Reason: LeaveLeader, Cluster: c.ID, Member: &next,
			Text: fmt.Sprintf("this host is the leader of cluster %s: moving the leadership to member %s", c.ID, describe(next))}
	}
	return &Plan{Step: StepDefragment, Reason: HoldDone, Cluster: c.ID, Member: &d.own, Intent: c.heldIntent(d.p),
		Text: fmt.Sprintf("defragmenting this host's member %s: %d of %d MB are in use", describe(d.own), db.DBInUse/1e6, db.DBSize/1e6)}
}

// ForeseeDefrag predicts the steps of RunDefrag.
func ForeseeDefrag(p Policy, o Observation) []Plan { return RulesDefrag.foresee(p, o) }

// RunDefrag is Run up to StepDefragment, which no time limit may cut short: the caller carries it out,
// and then calls EndDefrag. It waits for its turn among defragmentations. For all else it waits no
// longer than an election takes, as the timer comes again.
func RunDefrag(ctx context.Context, p Policy, w World) (Plan, error) {
	moved := time.Now()
	plan, o, err := loop(ctx, &p, w, RulesDefrag, func(plan Plan) bool {
		if plan.queued || plan.Step.Changes() {
			moved = time.Now()
		}
		return plan.Final() || plan.Step == StepDefragment || time.Since(moved) > electionGrace
	})
	if plan.Step != StepDefragment {
		abandonIntent(ctx, p, plan, o, w)
	}
	return plan, err
}

// EndDefrag releases the hold under which a member was defragmented, and no other.
func EndDefrag(ctx context.Context, p Policy, m Member, w World) {
	abandonIntent(ctx, p.as(m), Plan{unconfirmed: true}, Observation{}, w)
}
