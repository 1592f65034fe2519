package joiner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/room"
)

// A member cannot serve clients while it is being defragmented, so its host takes a lock, like a host that reboots. A
// restart lock consists of a key with a lease (Lock) and a permanent record. This defragmentation lock uses only the
// key with the lease, so that it expires if the run is killed.

// Defrag holds the settings of one run that may defragment this host's member.
type Defrag struct {
	// Run distinguishes the lock of this run from the locks of other runs on this host.
	Run string `json:"run"`
	// Now defragments regardless of how much of the database is unused, and of the maintenance window.
	Now bool `json:"now,omitempty"`
	// Hours is the maintenance window, and Began the time of day at which the run began.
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
	RiskFewMembers Risk = "few-members" // the other voters are not a quorum that could serve clients meanwhile
	RiskDefect     Risk = "defect"      // see Member.DefragDefect
)

const (
	// A small database is not worth the pause. The first two thresholds are those of OpenShift's etcd operator.
	worthwhileSize = 100e6 // bytes
	worthwhileFree = 45    // percent of the file
	nearQuota      = 80    // percent of the quota
	nearQuotaFree  = 20    // percent of the file
)

// isDue reports whether enough of the database file is unused to defragment it. A database that takes half of its
// quota never counts as small.
func (d Defrag) isDue(db Details) bool {
	if db.DBInUse == 0 { // unknown before etcd 3.4
		return false
	}

	size := float64(db.DBSize)
	free := 100 * float64(db.unusedBytes()) / size
	ofQuota := 0.0
	if quota := cmp.Or(db.DBQuota, d.Quota); quota > 0 {
		ofQuota = 100 * size / float64(quota)
	}

	isLarge := size > worthwhileSize || ofQuota >= 50
	isWorthwhile := isLarge && free >= worthwhileFree
	isUrgent := ofQuota >= nearQuota && free >= nearQuotaFree
	return isWorthwhile || isUrgent
}

// NeedsQuota reports whether the quota is unknown, although it could make a defragmentation due.
func (d Defrag) NeedsQuota(db Details) bool {
	const leastQuota = 1 << 20 // bytes: nobody sets less
	full := Defrag{Quota: max(db.DBSize, leastQuota)}
	return db.DBQuota == 0 && d.Quota == 0 && !d.isDue(db) && full.isDue(db)
}

func (d Details) unusedBytes() int64 { return d.DBSize - d.DBInUse }

// DecideDefrag returns the next plan of a host that defragments its member when that is due. It is a pure function,
// like Decide. The last plan is StepDefragment, or StepDone if nothing is due.
func DecideDefrag(p Policy, o Observation) Plan {
	plan := decideDefrag(p, o)
	plan.Detail = defragDetails[plan.Reason]
	return plan
}

// defragDetails supplies Plan.Detail. A defragmentation reports the same reason codes as `elastic-etcd hold`, because
// programs rely on those codes. This table maps them to more specific ones.
var defragDetails = map[Reason]Reason{HoldRefused: DefragRefused, HoldDone: DefragDone}

func decideDefrag(p Policy, o Observation) Plan {
	s, _ := StatusOf(p, o)
	own := s.Own()
	d := defragmenting{*cmp.Or(p.Defrag, &Defrag{}), p, o, s, s.Cluster, own}
	isDue := !own.Learner && d.isDue(own.Details)
	switch {
	case !d.Now && !isDue:
		return *finish(HoldDone, "no defragmentation is due")
	case !d.Now && !d.Hours.has(d.Began+o.Elapsed):
		return *finish(HoldDone, fmt.Sprintf("the defragmentation is postponed until the hours %s", d.Hours))
	case o.checkClusterReadable(p) != nil:
		return *o.checkClusterReadable(p)
	case !s.Quorum:
		return WhyNot(p, o)
	}

	return *first(d.checkPossible, d.checkConsent, d.checkRoomForCopy, d.awaitOtherLocks, d.awaitAllVoters, d.next)
}

// defragmenting holds the input of a host whose database is due for defragmentation, in a cluster with a quorum.
type defragmenting struct {
	Defrag
	p   Policy
	o   Observation
	s   Status
	c   Cluster
	own Member
}

// checkPossible refuses for causes that neither waiting nor the operator's consent would resolve.
func (d defragmenting) checkPossible() *Plan {
	const not = "this host's member is not defragmented: "
	switch {
	case d.s.Data != OwnMember || !d.o.Disk.Running || d.o.Disk.runsCopy(d.p, d.own):
		return refuseForNow(HoldRefused, not+fmt.Sprintf("no member of cluster %s runs on the data directory %q", d.c.ID, d.p.DataDir),
			advice.Of("start etcd, or pass its data directory (%s)", flagDataDir))
	case d.c.API == "v2":
		return refuse(HoldRefused, not+"etcd 2 has no database", "upgrade etcd")
	case d.own.Learner:
		return refuseForNow(HoldRefused, not+"it is a learner", advice.Of("promote it first: `elastic-etcd promote`"))
	case slices.Equal(d.s.Alarms(), []string{"NOSPACE"}):
		return refuseForNow(HoldRefused, not+"the NOSPACE alarm is raised, so the cluster cannot store the defragmentation lock",
			advice.Of("run: `elastic-etcd maintain --nospace`"))
	case len(d.s.Alarms()) > 0:
		return refuseForNow(HoldRefused, not+"the cluster has the alarm "+strings.Join(d.s.Alarms(), ", "),
			"remove its cause first: elastic-etcd status names the member")
	case d.c.deniesLock():
		return d.c.explainDenialTo(d.p, "record a defragmentation")
	case d.c.NoLock != "":
		return refuse(HoldRefused, not+"the cluster cannot store the defragmentation lock: "+d.c.NoLock, "remove the cause, then run this again")
	}

	return nil
}

// checkConsent refuses a risk that the operator has not accepted.
func (d defragmenting) checkConsent() *Plan {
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
		advice.Of("remove the cause, or accept the risk: %s=%s", flagDefragDespite, strings.Join(all, ",")))
	plan.lacksConsent = true
	return plan
}

// NeedsConsent reports whether a defragmentation is refused for a risk that an operator can accept.
func (p Plan) NeedsConsent() bool { return p.lacksConsent }

// checkRoomForCopy refuses if the disk may not have room for the copy that etcd writes. Some etcd releases crash in that
// case.
func (d defragmenting) checkRoomForCopy() *Plan {
	if needed := d.own.Details.CopySize() + room.WALFile; d.o.Disk.Free < needed {
		return refuseForNow(DataNoSpace, fmt.Sprintf("%d MB are free for %q, and a defragmentation needs %d MB", d.o.Disk.Free/1e6, d.p.DataDir, needed/1e6),
			"free some space on that disk, but delete nothing in the data directory")
	}
	return nil
}

// awaitOtherLocks waits while another host holds a lock, or an operator has taken the restart lock of this host.
func (d defragmenting) awaitOtherLocks() *Plan {
	holder, held := d.c.Holder()
	switch {
	case d.c.isLockedByOther(d.p):
		plan := d.c.waitForLock()
		plan.waitsInQueue = d.c.Lock.Purpose == ToDefragment || d.c.Lock.Purpose == ToCompare
		return plan
	case held && holder.ID == d.own.ID:
		return wait(JoinInFlight, "this host holds the restart lock, so its etcd may stop at any time: the defragmentation waits",
			advice.Of("restart etcd; if the restart is no longer planned, run: `elastic-etcd hold --release`"))
	}
	return d.c.awaitRestartLock(d.own)
}

// awaitAllVoters waits until all voters answer requests. It is not enough that a voter is caught up, because a member
// keeps replicating while it is being defragmented, for example after a run was killed.
func (d defragmenting) awaitAllVoters() *Plan {
	for _, m := range d.c.onlyVoters() {
		if !d.s.IsHealthy(m) || !m.Health.QuorumConfirmed {
			return wait(QuorumAtRisk, fmt.Sprintf("member %s is not caught up with the leader, or does not answer this host: "+
				"the defragmentation waits", describe(m)), statusHint)
		}
	}
	if may, why := d.s.MayStop(); !may && d.s.Voters >= 3 {
		return wait(QuorumAtRisk, "this host's member must not be paused: "+why, d.s.stopHint())
	}
	return nil
}

// next returns the next step of a host that is allowed to defragment now.
func (d defragmenting) next() *Plan {
	c, db := d.c, d.own.Details
	if plan := c.ensureLock(d.p, Lock{Purpose: ToDefragment, Member: d.own.ID}); plan != nil {
		return plan
	}

	others := slices.DeleteFunc(mayLead(c.onlyVoters()), func(m Member) bool { return m.ID == d.own.ID })
	if c.Leader == d.own.ID && len(others) > 0 { // while a leader is blocked, no member renews a lease
		next := slices.MaxFunc(others, func(a, b Member) int { // prefer a compact database, so that the new leader need not hand over again soon
			return cmp.Or(c.network().compareAsLeaders(d.own.ID, a, b), cmp.Compare(b.Details.unusedBytes(), a.Details.unusedBytes()))
		})
		return c.leaderTransferStep(next)
	}

	plan := Plan{
		Step:    StepDefragment,
		Reason:  HoldDone,
		Cluster: c.ID,
		Member:  &d.own,
		Lock:    c.ownLock(d.p),
		Text:    fmt.Sprintf("defragmenting this host's member %s: %d of %d MB are in use", describe(d.own), db.DBInUse/1e6, db.DBSize/1e6),
	}
	return plan.summarized("defragmenting " + d.own.displayName() + " (this host)")
}

// PredictDefrag is a dry run of RunDefrag: it predicts its steps.
func PredictDefrag(p Policy, o Observation) []Plan { return RulesDefrag.predict(p, o) }

// RunDefrag is like Run, but returns at StepDefragment, because no timeout may interrupt that step. The caller
// executes it, and then calls EndDefrag. RunDefrag waits for the defragmentations of other hosts. For anything else
// it waits no longer than an election takes, because the timer will start another run.
func RunDefrag(ctx context.Context, p Policy, w World) (Plan, error) {
	moved := time.Now()
	plan, o, err := loop(ctx, &p, w, RulesDefrag, func(plan Plan) bool {
		if plan.waitsInQueue || plan.Step.Changes() {
			moved = time.Now()
		}
		return plan.Final() || plan.Step == StepDefragment || time.Since(moved) > electionGrace
	})
	if plan.Step != StepDefragment {
		releaseUnusedLock(ctx, p, plan, o, w)
	}
	return plan, err
}

// EndDefrag releases the lock under which a member was defragmented, and no other lock.
func EndDefrag(ctx context.Context, p Policy, m Member, w World) {
	releaseUnusedLock(ctx, p.withIdentityOf(m), Plan{hasUnconfirmedStep: true}, Observation{}, w)
}

// DefragLock says what happens to the defragmentation lock, under which a member does long-running work.
type DefragLock string

// The states of the lock.
const (
	DefragLockIsKept DefragLock = "goes on" // the lock is renewed
	DefragLockStalls DefragLock = "stalls"  // the lock is not renewed, and expires unless the member recovers
	DefragLockIsLost DefragLock = "is lost" // the host gives up the lock, and stops waiting for the member
)

// DecideDefragLock decides whether to keep the lock for a member that is being defragmented. It is a pure function, like
// Decide.
//
// Such a member does not answer clients even if all is well, but it keeps replicating, so only the progress of its log
// shows that it is alive. The lock lasts as long as the log advances, and for LockTime after it has stopped. After
// that the member is treated like any other, and can be replaced if it is dead. Without evidence, the lock is kept.
func DecideDefragLock(o Observation, cluster, member ID) DefragLock {
	c, found := o.cluster(cluster)
	m, listed := c.member(member)
	switch {
	case !found:
		return DefragLockIsKept
	case !listed:
		return DefragLockIsLost
	case c.ProgressUnknown != "" || m.Health.Following || m.Health.Receiving || m.Health.Stalled == 0:
		return DefragLockIsKept
	case m.Health.Stalled < Duration(LockTime):
		return DefragLockStalls
	}

	return DefragLockIsLost
}

const day = 24 * time.Hour

// Hours is a daily time window, which may span midnight. The zero value is the whole day.
type Hours struct{ from, until time.Duration } // since midnight

// ParseHours reads a window such as 2-5 or 22:30-04:00. "" is the whole day.
func ParseHours(text string) (Hours, error) {
	if text == "" {
		return Hours{}, nil
	}

	first, second, _ := strings.Cut(text, "-")
	from, fromOK := parseTimeOfDay(first)
	until, untilOK := parseTimeOfDay(second)
	switch {
	case !fromOK || !untilOK || from == day:
		return Hours{}, fmt.Errorf("%q is not a window of hours, such as 2-5 or 22:30-04:00", text)
	case from == until:
		return Hours{}, fmt.Errorf("the window %q has the same start and end: the whole day is 0-24", text)
	}

	return Hours{from, until}, nil
}

func parseTimeOfDay(text string) (sinceMidnight time.Duration, ok bool) {
	text = strings.TrimSpace(text)
	if !strings.Contains(text, ":") {
		text += ":00"
	}
	if text == "24:00" {
		return day, true
	}
	t, err := time.Parse("15:04", text)
	return time.Duration(TimeOfDay(t)), err == nil
}

// TimeOfDay returns what a clock shows at t, as the time since midnight.
func TimeOfDay(t time.Time) Duration {
	hour, minute, second := t.Clock()
	return Duration(time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute + time.Duration(second)*time.Second)
}

// has reports whether a time of day is within the window. The end of the window is excluded.
func (h Hours) has(timeOfDay Duration) bool {
	at := time.Duration(timeOfDay) % day
	if h.from < h.until {
		return h.from <= at && at < h.until
	}
	return h.from <= at || at < h.until
}

func (h Hours) String() string {
	if h == (Hours{}) {
		return ""
	}
	return fmt.Sprintf("%02d:%02d-%02d:%02d", h.from/time.Hour, h.from%time.Hour/time.Minute, h.until/time.Hour, h.until%time.Hour/time.Minute)
}

// MarshalText returns what ParseHours reads.
func (h Hours) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText is ParseHours.
func (h *Hours) UnmarshalText(text []byte) (err error) {
	*h, err = ParseHours(string(text))
	return err
}

// AlarmNoSpace is raised by a member whose database has reached its quota.
const AlarmNoSpace = "NOSPACE"

// FullPercent is the percentage of its quota at which a database counts as full, because it would soon raise the
// alarm again.
const FullPercent = 90

// QuotaPercent returns how much of its quota the database takes, rounded down. etcd counts the
// size of the file, not the part in use.
func (d Details) QuotaPercent() (percent int, known bool) {
	return int(100 * float64(d.DBSize) / float64(max(d.DBQuota, 1))), min(d.DBSize, d.DBQuota) > 0
}

// CopySize returns the additional disk space that a defragmentation needs for its copy of the database, in bytes.
func (d Details) CopySize() int64 { return room.ForCopy(cmp.Or(d.DBInUse, d.DBSize)) }

// SurvivesFailedDefrag reports whether the etcd of a member is known to keep running if its disk has no room for
// that copy. Older releases panic at their next write (etcd#18810).
func (m Member) SurvivesFailedDefrag() bool {
	r := m.release()
	return r.Known() && r.atLeast(Version{3, 4}) && !fullDiskPanics().Affects(r)
}
