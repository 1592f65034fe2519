package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// A host whose data is damaged, or differs from the data on which the others agree, does what repair does: it archives
// the data, and joins as a new member. Nobody confirms that, so each doubt about whose data is right keeps today's
// refusal. The worst case is the only good disk beside two hosts that were wiped or reverted: those can have the
// same IDs, are a quorum, and agree with each other.

// SelfRepairFacts are only read for data that is damaged, or that the other members contradict.
type SelfRepairFacts struct {
	// WasOutvoted reports that a quorum contradicted the running member, in a comparison by this host.
	WasOutvoted bool `json:"was_outvoted,omitempty"`
	// IsInMajority reports that the member has outvoted another one since all hashes were last equal.
	IsInMajority bool `json:"is_in_majority,omitempty"`
	// IsUnchecked reports that the member may have started without a quorum since it last had the hash of the others.
	IsUnchecked bool `json:"is_unchecked,omitempty"`
	// Running is the verdict on the voters, with a sample of those that run.
	Running Divergence `json:"running,omitzero"`
	// SharesTimeline reports that the data has the timeline key of the other members.
	SharesTimeline bool `json:"shares_timeline,omitempty"`
	// ClusterTimeline relates the timeline of the other members to this host's record. It is only read for damaged data.
	ClusterTimeline TimelineRelation `json:"cluster_timeline,omitempty"`
	// Short is like Disk.Short, for a member that grows to the size of the old one.
	Short string `json:"short,omitempty"`
	// HasUsualPaths is false if the database and the log may not belong together because of a wrong setting.
	HasUsualPaths bool `json:"has_usual_paths,omitempty"`
	// IsRepeated reports that this host has repaired an earlier member by itself within SelfRepairPause.
	IsRepeated bool `json:"is_repeated,omitempty"`
}

// SelfRepairPause keeps a bad disk from costing the cluster one copy of its database after the other.
const SelfRepairPause = 24 * time.Hour

// RepairRecord is the part of the bootstrap record which says that a repair has archived the data of its member. It is a
// stored format.
type RepairRecord struct {
	Time      time.Time `json:"time"`
	IsUnasked bool      `json:"unasked,omitempty"` // the host has repaired itself
}

// HasBadData reports whether a start needs SelfRepairFacts, apart from a member that WasOutvoted.
func (o Observation) HasBadData() bool {
	return o.Disk.State == DiskDamaged || len(o.Keys.Differing) > 0
}

// obstacle is why a host does not repair itself. The zero value is none.
type obstacle struct {
	text    string
	mayPass bool  // the start waits
	plan    *Plan // takes the place of the refusal
}

// repairSelfOr returns the first step of a repair in place of a refusal of the data, if nothing stands against that.
func (r resuming) repairSelfOr(refusal *Plan) *Plan {
	if r.o.SelfRepair == nil {
		return refusal
	}

	switch found := r.obstacleOrLimit(); {
	case found.text == "":
		return r.archiveUnasked()
	case found.plan != nil:
		return found.plan
	case found.mayPass:
		return wait(refusal.Reason, refusal.Text+"; "+found.explain(), refusal.Advice())
	default:
		refusal.Text += "; " + found.explain()
		return refusal
	}
}

func (o obstacle) explain() string {
	if o.mayPass {
		return "this host is waiting to repair itself, because " + o.text
	}
	return "this host does not repair itself, because " + o.text
}

// SelfRepairOutlook is what the next start does with bad data. It is the zero value for other data.
type SelfRepairOutlook struct {
	Repairs bool
	Text    string // why it does not
}

// PredictSelfRepair takes the policy and the observation of the next start.
func PredictSelfRepair(p Policy, o Observation) SelfRepairOutlook {
	o.Disk = o.Disk.outsideOfSandbox()
	r := resumingOf(p, o)
	var found obstacle
	switch {
	case o.SelfRepair == nil:
		return SelfRepairOutlook{}
	case o.Disk.Running && o.SelfRepair.WasOutvoted:
		if found.text = WhyNotStopOutvoted(p, o); found.text == "" {
			found = r.afterOutvotedStop().obstacleOrLimit()
		}
	case !o.Disk.Running && (o.Disk.State == DiskDamaged || r.otherHistory() != "" || r.wasOutvotedAndRemoved()):
		found = r.obstacleOrLimit()
	default:
		return SelfRepairOutlook{}
	}

	if found.text == "" || found.plan != nil {
		return SelfRepairOutlook{Repairs: true}
	}
	return SelfRepairOutlook{Text: found.explain()}
}

// outsideOfSandbox drops what the caller may only have found because it may not write. The start checks that again.
func (d Disk) outsideOfSandbox() Disk {
	d.ReadOnly = ""
	if !d.HasTooManyArchives {
		d.NoArchive = ""
	}
	return d
}

func (r resuming) obstacleOrLimit() obstacle {
	found := r.obstacleToSelfRepair()
	if limit := r.limitOfSelfRepair(); limit != "" && (found.text == "" || found.mayPass) {
		return obstacle{text: limit}
	}
	return found
}

func (r resuming) obstacleToSelfRepair() obstacle {
	for _, check := range []func() obstacle{r.ownObstacle, r.obstacleInCluster, r.obstacleInHistory, r.obstacleToJoin} {
		if found := check(); found.text != "" {
			return found
		}
	}
	return obstacle{}
}

// ownObstacle has the conditions that need no quorum, so that a host which fails them does not wait for one.
func (r resuming) ownObstacle() obstacle {
	p, d, facts := r.p, r.o.Disk, r.o.SelfRepair
	// Only the leader knows whether this log is a part of its own. It knows nothing of a log from before its election.
	isKnownToLeader := d.Commit != 0 && r.own.Health.Match >= d.Commit

	switch {
	case !p.mayRemoveMembers() || p.KeepStale || p.LenientData:
		return obstacle{text: "its settings leave that to an operator"}
	case d.MemberID == 0 || d.ClusterID == 0:
		return obstacle{text: "the data does not say whose it is"}
	case !facts.HasUsualPaths:
		return obstacle{text: "the data directory or the WAL directory may not be that of the last start"}
	case d.Copy != nil || d.MemberRemote || r.o.RunsElsewhere != 0:
		return obstacle{text: "it may be a clone of another host"}
	case d.Recovery != nil || d.KeptOff != nil || r.checkNotLeftBehind() != nil:
		return obstacle{text: "the data is part of a recovery or a restore"}
	case !slices.Contains(SupportedVersions(), r.o.EtcdVersion) || r.o.EtcdVersion.Major < 3:
		return obstacle{text: "that is not tested with its version of etcd"}
	case d.State == DiskData && !facts.WasOutvoted && !isKnownToLeader:
		return obstacle{text: "its log may have writes that the others have lost"}
	}
	return obstacle{}
}

func (r resuming) obstacleInCluster() obstacle {
	c, d := r.c, r.o.Disk
	if !r.hasQuorum {
		mayReturn := len(r.o.Clusters) == 0 && r.expectedVoters() >= 3
		return obstacle{text: "the other members have no quorum without it", mayPass: mayReturn}
	}

	hasOtherVersion := func(m Member) bool { return m.Version.Known() && m.Version != c.Version }
	isChangingVersion := c.Downgrading || r.o.EtcdVersion != c.Version || slices.ContainsFunc(c.Members, hasOtherVersion)
	isOwn := func(id ID) bool { return id == d.MemberID }
	running := r.o.SelfRepair.Running
	alarms := Status{Cluster: c}.Alarms()
	// An outvoted member that has stopped can neither lead nor answer, so it is like any other that is down.
	differsAndRuns := func(m Member) bool {
		return !isOwn(m.ID) && running.Outvotes(m.ID) && (c.isHealthy(m) || m.Health.Reached != "")
	}
	isListedHere := r.listed && sameURLs(r.own.PeerURLs, r.p.PeerURLs)

	switch {
	case !r.listed && d.State == DiskDamaged && d.wasRemoved(c): // as after a recovery; sound data would be archived too
	case !isListedHere && !r.wasOutvotedAndRemoved():
		return obstacle{text: "the cluster does not list its member at this host's address"}
	case len(alarms) > 0: // etcd raises CORRUPT for a sound member if the leader is wrong
		return obstacle{text: "the cluster has an alarm", mayPass: slices.Equal(alarms, []string{AlarmNoSpace})}
	case isChangingVersion:
		return obstacle{text: "the members run different versions of etcd", mayPass: true}
	case running.IsTied() || slices.ContainsFunc(c.Members, differsAndRuns):
		return obstacle{text: "the other members differ from each other", mayPass: true}
	case c.healthyCountWithout(r.own) < quorum(c.voterCount()):
		return obstacle{text: "too few of the other members are healthy", mayPass: true}
	case !r.isClusterConfirmed():
		return obstacle{text: "too few members that its data knows confirm the cluster", mayPass: r.mayConfirm()}
	case len(filter.Drop(running.Agreeing, isOwn)) < quorum(c.voterCount()):
		return obstacle{text: "too few of the other members have shown the same keys", mayPass: true}
	}
	return obstacle{}
}

// isClusterConfirmed reports whether the evidence suffices to archive the data. Damaged data lists no members that
// could confirm the cluster, so without TLS it is enough that no single host can have made the answers up.
func (r resuming) isClusterConfirmed() bool {
	d := r.o.Disk
	return d.hasStrongEvidence(r.c) || (d.State == DiskDamaged && r.c.isCertain())
}

// expectedVoters takes another member's list, or the configured size, if the data is too damaged to list the members.
func (r resuming) expectedVoters() int {
	if members := r.o.Disk.Members; len(members) > 0 {
		return Cluster{Members: members}.voterCount()
	}
	if v, answers := find(r.o.Views, func(v View) bool { return v.ClusterID == r.o.Disk.ClusterID }); answers {
		return Cluster{Members: v.Members}.voterCount()
	}
	return max(r.p.Size, r.o.Discovery.Size)
}

// obstacleInHistory tells a member that has diverged from one whose cluster has lost its past.
func (r resuming) obstacleInHistory() obstacle {
	switch d := r.o.Disk; {
	case r.o.SelfRepair.ClusterTimeline == TimelineUnrelated:
		return obstacle{text: "the other members have another timeline than its member had, so they may have lost their data"}
	case r.o.SelfRepair.ClusterTimeline == TimelineUnknown:
		return obstacle{text: "the other members have not shown the timeline that its member had", mayPass: true}
	case d.State != DiskData:
	case r.o.SelfRepair.IsInMajority:
		return obstacle{text: "it has outvoted another member, whose data the others may have copied since"}
	case !r.o.SelfRepair.SharesTimeline:
		return obstacle{text: "its data may be from before a second bootstrap"}
	case r.hasLongerLog():
		return obstacle{text: "its log is ahead of the cluster's"}
	case d.checkNotRolledBack(r.p, r.c, r.own) != nil:
		return obstacle{text: "its disk was rolled back"}
	case !r.hasEntryOfLeader():
		return obstacle{text: "its log has no entry of the current leader, " +
			"so it may have writes that the others have lost"}
	case r.o.SelfRepair.IsUnchecked: // raft merges the log of reverted machines with this one, if their terms are equal
		return obstacle{text: "it may have started without a quorum since it last agreed with the others, " +
			"so it may have writes that they have lost"}
	}
	return obstacle{}
}

// hasEntryOfLeader reports whether raft has accepted this log as a part of the leader's.
//
// The leader's progress does not show that. A follower answers entries below its commit index with that index, without
// comparing them. So the leader of two reverted machines reports a match for the only good disk, which then rejects
// each of its entries.
func (r resuming) hasEntryOfLeader() bool {
	return r.o.Disk.LastTerm != 0 && r.o.Disk.LastTerm == r.c.Term
}

// replicates is hasEntryOfLeader for a running member, whose log cannot be read.
func (r resuming) replicates() bool {
	leader, _ := r.c.member(r.c.Leader)
	return r.own.Health.Following && r.own.Health.Match <= leader.Health.Match
}

func (r resuming) obstacleToJoin() obstacle {
	switch end := last(repairing{r.p, r.o}.predictRejoin()); end.Step {
	case StepEmit:
		return obstacle{}
	case StepWatch:
		return obstacle{text: end.Text, mayPass: true, plan: &end}
	default:
		return obstacle{text: "it could not join again: " + end.Text, mayPass: end.Step == StepWait}
	}
}

// limitOfSelfRepair returns why this host may not archive its data now, or "". Unlike an obstacle, that casts no doubt on
// which data is wrong.
func (r resuming) limitOfSelfRepair() string {
	switch noArchive := cmp.Or(r.o.Disk.NoArchive, r.o.SelfRepair.Short, r.o.Disk.Short); {
	case noArchive != "":
		return "the data cannot be archived: " + noArchive
	case r.o.SelfRepair.IsRepeated:
		return "it has done so less than a day ago, so its disk or its memory may be faulty"
	}
	return ""
}

func (r resuming) archiveUnasked() *Plan {
	plan := Plan{
		Step:      StepArchive,
		Reason:    SelfRepair,
		Cluster:   r.c.ID,
		RecordRun: true,
		Text: fmt.Sprintf("%s, and the other members of cluster %s are a quorum that agrees: "+
			"archiving the data in %q; this host joins as a new member", r.o.Disk.CauseOfSelfRepair(), r.c.ID, r.p.DataDir),
	}
	return plan.summarized(fmt.Sprintf("archiving the data in %q, because %s", r.p.DataDir, r.o.Disk.CauseOfSelfRepair()))
}

// CauseOfSelfRepair says what is wrong with data that its host archives by itself.
func (d Disk) CauseOfSelfRepair() string {
	if d.State == DiskDamaged {
		return "the data is damaged: " + d.Detail
	}
	return "the keys differ from those of the others"
}

// wasOutvoted reports whether a quorum has contradicted this member while it ran. That holds while the others are down,
// if they can have a quorum without it, because it would otherwise serve its wrong values again.
func (r resuming) wasOutvoted() bool {
	facts := r.o.SelfRepair
	if facts == nil || !facts.WasOutvoted {
		return false
	}
	isDispensable := r.o.Disk.Recovery == nil && r.expectedVoters() >= 3
	return isDispensable || r.isCredibleQuorum(facts.Running.Agreeing)
}

// wasOutvotedAndRemoved reports whether the cluster has replaced this member while it was stopped as outvoted. That says
// nothing about whose data is right, so the data is not archived like that of any other removed member. After a recovery
// it is, because an operator has then chosen the data to keep.
func (r resuming) wasOutvotedAndRemoved() bool {
	facts, d := r.o.SelfRepair, r.o.Disk
	isRemoved := r.hasQuorum && !r.listed && d.wasRemoved(r.c)
	_, wasRecovered := r.blockingMarker(false)
	return facts != nil && facts.WasOutvoted && isRemoved && !wasRecovered && !r.p.LenientData
}

// WhyNotStopOutvoted returns "" if this host's running member is outvoted, and may stop, so that it serves no wrong
// values. A stop loses nothing, so it needs none of the conditions for an archive. The next start checks those, and
// otherwise keeps the member down.
func WhyNotStopOutvoted(p Policy, o Observation) string {
	if !o.Disk.Running || o.SelfRepair == nil || !o.SelfRepair.WasOutvoted {
		return "no quorum has contradicted its running member"
	}

	r := resumingOf(p, o)
	switch others := filter.Drop(o.SelfRepair.Running.Agreeing, func(id ID) bool { return id == r.own.ID }); {
	case p.LenientData:
		return "its settings leave that to an operator"
	case !r.replicates():
		return "its member does not replicate the leader's log"
	case repairing{p, o}.checkMayStop() != nil:
		return "the others need its member for their quorum"
	case !r.isCredibleQuorum(others):
		return "too few of the other members have shown the same keys"
	}
	return ""
}

// afterOutvotedStop predicts the start that follows the stop of a member that replicates the leader's log.
func (r resuming) afterOutvotedStop() resuming {
	r.o.Disk.LastTerm = r.c.Term
	r.o.EtcdVersion = cmp.Or(r.o.EtcdVersion, r.own.Version) // a timer does not run etcd's binary
	stopped := repairing{r.p, r.o}.afterStop()
	return resumingOf(stopped.p, stopped.o)
}

// ownDeadAfter replaces --dead-after for the member whose data a repair has archived on this host. The leader needs a
// moment to show that no clone replicates in its name.
const ownDeadAfter = Duration(500 * time.Millisecond)

// withRepairedMember returns the policy with the member that this host has given up, if the host has that member's
// address and nothing listens there. Such a member cannot come back.
func (p Policy) withRepairedMember(o Observation, c Cluster) Policy {
	r := o.Disk.Record
	if r == nil || r.Repair == nil {
		return p
	}

	m, _ := find(c.Members, func(m Member) bool { return sameURLs(m.PeerURLs, p.PeerURLs) })
	wasArchived := r.MemberID == m.ID || r.MemberID == 0 // the data may have been too damaged to name its member
	if wasArchived && m.Health.Refused && o.RunsElsewhere != m.ID {
		p.repaired = m.ID
	}
	return p
}

// deadAfterOf returns for how long a member has to be down to count as dead.
func (p Policy) deadAfterOf(m Member) Duration {
	if m.ID != 0 && m.ID == p.repaired {
		return min(p.DeadAfter, ownDeadAfter)
	}
	return p.DeadAfter
}
