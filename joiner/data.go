package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// resuming holds the input of a host whose data directory holds the WAL of a member.
type resuming struct {
	inCluster                // c is the cluster of the data, and is zero unless hasQuorum is set
	own               Member // the member of the data, and zero unless listed is set
	hasQuorum, listed bool
}

func resumingOf(p Policy, o Observation) resuming {
	c, hasQuorum := o.cluster(o.Disk.ClusterID)
	own, listed := c.member(o.Disk.MemberID)
	return resuming{inCluster{p, o, c}, own, hasQuorum, listed}
}

func (r resuming) decide() *Plan {
	plan := first(
		r.checkNotLeftBehind,
		r.handleRecovery,
		r.checkHistory,
		r.decideWithoutQuorum,
		r.awaitAgreementOnOtherTimeline,
		r.checkVersionSkew,
		r.handleChangedEntry,
		r.resumeAsMember,
	)
	return explain(plan, r.refuseCopy, r.refuseIfStartCrashes, r.forbidChangesIfDamaged)
}

// decideWithoutQuorum handles data whose cluster has no reachable quorum. etcd resumes, unless the data clearly belongs
// to another cluster.
func (r resuming) decideWithoutQuorum() *Plan {
	if r.hasQuorum {
		return nil
	}

	return first(
		r.awaitRecovery,
		r.checkNotPackageData,
		r.bootstrapAgain,
		r.abandonBootstrap,
		r.awaitElection,
		r.checkFormerHasNoQuorum,
		r.checkNoClusterSinceRestore,
		r.checkDataMatchesToken,
		r.awaitQuorumOnOtherTimeline,
		r.resumeIfListsDiffer,
		r.checkNotForeign,
		r.checkVersionAgainstViews,
		r.resumeUnconfirmed,
	)
}

// decideWhileRunning decides if an etcd has the data open. It refuses the data of a package, as the next start would.
func (r resuming) decideWhileRunning() *Plan {
	return first(r.checkNotPackageData, r.checkDataNotInUse, func() *Plan {
		return r.resume(ResumeRunning, "etcd is already running on the data directory: nothing is changed")
	})
}

// checkDataNotInUse refuses to start a second etcd on the data directory. That etcd would block on the file lock of the
// first one, without logging anything, until systemd kills it.
func (r resuming) checkDataNotInUse() *Plan {
	if !r.p.StartsEtcd {
		return nil
	}
	return refuseForNow(DataInUse, fmt.Sprintf("another etcd is running on the data directory %q, so the etcd of this unit would block on its lock", r.p.DataDir),
		advice.Of("stop the other etcd; to find its process, run: `fuser -v %s`",
			strings.TrimRight(r.p.DataDir, "/")+"/member/snap/db"))
}

// handleChangedEntry handles a cluster that does not list this host's member, or lists it at other peer URLs.
func (r resuming) handleChangedEntry() *Plan {
	switch d, m := r.o.Disk, r.own; {
	case !r.listed && !d.mayArchive(r.p, r.c):
		return r.handleUnconfirmedClaim(fmt.Sprintf("has removed member %s", d.MemberID),
			"the data is not archived; if the member was indeed removed, stop etcd and run: elastic-etcd repair")
	case r.wasOutvotedAndRemoved():
		return r.repairSelfOr(refuse(DataStale, fmt.Sprintf("cluster %s has removed member %s, whose data in %q differed from that of the others",
			r.c.ID, d.MemberID, r.p.DataDir), hintRepair))
	case !r.listed:
		return handleRemovedMember(r.p, r.o, r.c)
	case sameURLs(m.PeerURLs, r.p.PeerURLs):
		return nil
	case !d.hasStrongEvidence(r.c):
		return r.handleUnconfirmedClaim(fmt.Sprintf("has member %s at %q", m.ID, m.PeerURLs), listedElsewhereText(r.p, r.c, m))
	}
	return r.handleMovedMember()
}

func (r resuming) resumeAsMember() *Plan {
	if plan := r.p.unlessLenient(r.o.Disk.checkNotRolledBack(r.p, r.c, r.own)); plan != nil {
		return plan
	}
	return r.resume(ResumeMember, fmt.Sprintf("this host is member %s of cluster %s and has its data", r.own.ID, r.c.ID))
}

// refuseIfStartCrashes replaces a plan to start etcd with a refusal if etcd would crash on its data.
func (r resuming) refuseIfStartCrashes(plan *Plan) *Plan {
	crash := cmp.Or(r.o.checkLostPromotions(r.p), r.checkOwnV2Data(), r.checkOldEntries())
	if refusal := r.p.unlessLenient(crash); refusal != nil && plan.Step == StepEmit {
		return refusal
	}
	return plan
}

// handleUnconfirmedClaim handles a claim about this host's member that too few members confirm to act on it (see
// trust.go). etcd resumes, and learns from its peers whether the member was removed.
func (r resuming) handleUnconfirmedClaim(says, so string) *Plan {
	text := fmt.Sprintf("cluster %s %s, according to %s", r.c.ID, says, r.c.Witnesses)
	if r.mayConfirm() {
		return watch(text + ": waiting for another member listed in this host's data to confirm it")
	}
	return r.resume(ResumeUnconfirmed,
		fmt.Sprintf("%s; fewer than two members listed in the data directory %q confirm this from their known addresses, so %s",
			text, r.p.DataDir, so))
}

// listedElsewhereText explains what happens to a member that is listed at other peer URLs. If its host has merely
// moved, the data is good, so the text must not advise giving it up.
func listedElsewhereText(p Policy, c Cluster, m Member) string {
	if verdictOn(p, c, m) == alive {
		return "etcd starts; if that member runs on another host, this data is a copy: stop etcd here, and run: elastic-etcd repair"
	}
	return "the peer URLs of the member are left unchanged; if this host has moved, elastic-etcd promote updates them once etcd runs"
}

// mayConfirm reports whether another member may still confirm the claim. If the claim was confirmed earlier in this
// run, it allows for a short gap: watching a moved member takes the whole of --dead-after, and a single slow answer
// must not end that watch.
func (r resuming) mayConfirm() bool {
	if r.o.Confirmed > 0 {
		return r.o.Elapsed-r.o.Confirmed < Duration(maxObservationGap)
	}
	return r.o.Disk.countKnownWitnesses(r.c) > 0 && r.o.Elapsed < resumeGrace
}

// awaitElection waits briefly for an election if members of this host's cluster answer without a quorum.
func (r resuming) awaitElection() *Plan {
	if !r.knownMemberAnswers() || r.o.watchedFor() >= resumeGrace || r.credentialsRejected() {
		return nil
	}
	return watch(fmt.Sprintf("members of cluster %s answer without a quorum: an election may be in progress", r.o.Disk.ClusterID))
}

// resumeIfListsDiffer starts etcd although two member lists of its cluster contradict each other.
func (r resuming) resumeIfListsDiffer() *Plan {
	d, found := r.o.relevantDispute()
	if !found || d.Cluster != r.o.Disk.ClusterID {
		return nil
	}
	return r.resume(ResumeUnconfirmed,
		fmt.Sprintf("this host has data of cluster %s, but %s and %s report different member lists of it", d.Cluster, d.One, d.Other))
}

// checkNotForeign refuses if another cluster is certainly this host's, and nothing shows that the data's cluster exists.
func (r resuming) checkNotForeign() *Plan {
	ours, found := find(r.o.Clusters, func(c Cluster) bool { return r.o.isOurs(c, r.p) })
	if !found || r.hasEvidenceOf(r.o.Disk.ClusterID) {
		return nil
	}
	return refuseForeignData(r.p, r.o, ours)
}

func (r resuming) resumeUnconfirmed() *Plan {
	return r.resume(ResumeUnconfirmed,
		fmt.Sprintf("this host has data of cluster %s, %s%s", r.o.Disk.ClusterID, r.whyNoQuorum(), r.o.otherClusterRemark()))
}

// refuseForeignData refuses data of a cluster other than the configured one. No quorum
// confirms the state of that data, so it is never archived automatically.
func refuseForeignData(p Policy, o Observation, c Cluster) *Plan {
	return refuse(DataForeign,
		fmt.Sprintf("the data directory %q belongs to cluster %s, but %s answers as cluster %s", p.DataDir, o.Disk.ClusterID, c.From, c.ID),
		advice.Of("pass the data directory of cluster %s, or the addresses of the members of cluster %s; "+
			"if this host leaves cluster %s for good, stop etcd and move the data away: %s",
			c.ID, o.Disk.ClusterID, o.Disk.ClusterID, p.moveAway(o.Disk.ClusterID.String())))
}

// whyNoQuorum explains why no quorum confirms the cluster of this host's data.
func (r resuming) whyNoQuorum() string {
	hinted := func(h Hint) bool { return len(h.PeerURLs)+len(h.ClientURLs) > 0 }
	switch why := r.o.sourceErrors(); {
	case r.p.Endpoints || len(r.o.Views) > 0 || len(r.o.Discovery.Entries) > 0 || slices.ContainsFunc(r.o.Hints, hinted):
		return "and no quorum of it answers"
	case len(why) > 0:
		return "and no source provides the addresses of its other members: " + strings.Join(why, "; ")
	case r.o.Discovery.Kind != "":
		return "and no source provides the addresses of its other members: " + r.o.Discovery.Name() + " has no registration"
	}
	return "and no other member is configured (--discovery, --endpoints)"
}

// otherClusterRemark returns a remark about a cluster that answers but may be unrelated, or "".
func (o Observation) otherClusterRemark() string {
	if len(o.Clusters) == 0 {
		return ""
	}
	return fmt.Sprintf(" (%s answers as cluster %s)", o.Clusters[0].From, o.Clusters[0].ID)
}

// resumeGrace is how long a host with data waits for the members that answer to form a quorum. etcd elects a leader
// within two to three seconds.
const resumeGrace = Duration(4 * time.Second)

// knownMemberAnswers reports whether a member of this host's cluster answers at an address that is listed in the data.
func (r resuming) knownMemberAnswers() bool {
	return slices.ContainsFunc(r.o.Views, func(v View) bool {
		isKnown := len(r.o.Disk.Members) == 0 || slices.ContainsFunc(r.o.Disk.Members, func(m Member) bool { return r.o.Disk.listsAt(m.ID, v.From) })
		return v.ClusterID == r.o.Disk.ClusterID && isKnown
	})
}

func (o Observation) clusterAnswers(id ID) bool {
	return slices.ContainsFunc(o.Views, func(v View) bool { return v.ClusterID == id })
}

// hasEvidenceOf reports whether anything besides the data directory shows that the cluster exists: a member that
// answers, or the initial members or placeholders of the discovery token.
func (r resuming) hasEvidenceOf(id ID) bool {
	f, err := initialMembersOf(r.o.Discovery)
	isOfToken := r.o.Discovery.hasRegistrations() && err == nil && f.isComplete() && f.clusterID() == id
	user, used := r.o.Discovery.usedBy()
	return r.o.clusterAnswers(id) || isOfToken || (used && user == id)
}

// whyNotArchiveToJoin returns why this data cannot make way for a new member, or "".
func (d Disk) whyNotArchiveToJoin() string { return cmp.Or(d.NoArchive, d.Short) }

// howToAllowArchive is the remedy for whyNotArchiveToJoin. Without room, it does not offer to move the data away, because the
// new member would still fill the disk.
func (d Disk) howToAllowArchive() string {
	if d.NoArchive == "" {
		return "free space on that disk, or enlarge it"
	}
	return "move older archives (*.removed-*) or the data itself elsewhere"
}

func handleRemovedMember(p Policy, o Observation, c Cluster) *Plan {
	text := fmt.Sprintf("cluster %s has removed member %s, whose data is in %q", c.ID, o.Disk.MemberID, p.DataDir)
	if p.keepsData() {
		return refuse(DataStale, text, hintRepair)
	}

	if p.AutoRestart && o.wasRetired(p) {
		return refuse(DataStale, text+"; the member was running then, so an automatic restart does not undo the removal",
			advice.Of("to join again as a new member, run: `systemctl restart %s`; %s", p.unitName(),
				advice.Of("to stay out after a reboot too, run: `elastic-etcd leave%s`", p.unitFlag()).If(advice.AsStated)))
	}

	if why := o.Disk.whyNotArchiveToJoin(); why != "" {
		return refuse(DataUnarchivable, fmt.Sprintf("%s, and the data cannot be archived: %s", text, why),
			o.Disk.howToAllowArchive()+"; at its next start, this host then joins as a new member")
	}

	// A static list does not record which hosts have bootstrapped, so the host must record that itself. With a
	// token that is unnecessary, because a registered host without a record never bootstraps.
	return &Plan{
		Step:      StepArchive,
		Reason:    DataRemoved,
		Cluster:   c.ID,
		RecordRun: p.WhenEmpty,
		Text:      text + ": archiving the data; this host joins as a new member",
	}
}

// handleMovedMember handles a member whose host has a new address. If the member still runs at the
// old address, this host's data directory is a copy.
func (r resuming) handleMovedMember() *Plan {
	m := r.own
	text := fmt.Sprintf("cluster %s lists member %s, whose data is in %q, at %q, not at %q", r.c.ID, m.ID, r.p.DataDir, m.PeerURLs, r.p.PeerURLs)
	switch verdictOn(r.p, r.c, m) {
	case alive:
		if r.mayHaveDied(m) {
			return watch(text + ", and other members name it as leader: waiting to see whether it is still alive")
		}
		return refuse(DataElsewhere, text+", and the member is running there",
			advice.Of("never run one data directory on two hosts; to archive this copy and join as a new member, "+
				"run: `elastic-etcd repair`"))
	case starting:
		return r.c.waitForLock()
	case dead:
		if plan := checkNewURLsFree(r.p, r.c, m, text); plan != nil {
			return plan
		}
		if plan := r.o.Disk.checkNotRolledBack(r.p, r.c, m); plan != nil {
			return plan
		}
		if plan := r.c.checkLearnerUpdate(m); plan != nil {
			return plan
		}
		if r.p.Strategy == Prepare {
			return refuse(NotPrepared, fmt.Sprintf("%s, and strategy %q changes nothing", text, Prepare),
				advice.Of("run: `%s`", advice.Shell(r.p.updateCommand(m))))
		}
		if r.c.Denied != nil { // etcd would also start without elastic-etcd
			return r.resume(ResumeUnconfirmed, fmt.Sprintf("%s, and the listed peer URLs are left unchanged, "+
				"because this host is not permitted to update them (%s): %s", text, r.c.Denied.Reason, r.c.Denied.Text))
		}
		if plan := (admission{r.inCluster}).checkBeforeURLUpdate(); plan != nil {
			return plan
		}
		if len(r.o.Preflight.Unstartable) > 0 { // let etcd decide whether it can start
			return r.resume(ResumeUnconfirmed, text+", and the listed peer URLs are left unchanged, because this host's etcd may fail to start")
		}
		if plan := r.c.ensureLock(r.p, Lock{Purpose: ToRepair}); plan != nil {
			return plan
		}
		return r.c.changeStep(r.p, StepUpdate, DataMoved, m, text+": updating its peer URLs")
	case unknowable:
		return waitForEvidence(r.c, m)
	}

	return watch(text + ": watching whether it still runs there")
}

// checkNewURLsFree refuses a data directory that was moved to the host of another member. etcd does
// not accept the same peer URL for two members.
func checkNewURLsFree(p Policy, c Cluster, m Member, text string) *Plan {
	other, found := find(c.Members, func(other Member) bool { return other.ID != m.ID && overlap(other.PeerURLs, p.PeerURLs) })
	if !found {
		return nil
	}

	hint := advice.Of("use the data directory of member %s, or give this host other peer URLs", other.ID)
	switch verdictOn(p, c, other) {
	case alive, starting:
		text += ", but member " + describe(other) + " has these peer URLs and is alive"
	case dead:
		text += ", but member " + describe(other) + " has these peer URLs and is dead"
		hint = advice.Of("%s; if that member is lost for good, run: `elastic-etcd evict %s`", hint, other.ID)
	default:
		text += ", but member " + describe(other) + " has these peer URLs"
	}

	return refuse(URLsHeld, text, hint)
}

// resume returns the plan that starts etcd on its existing data. The configuration has no initial cluster, because etcd
// ignores that setting if a WAL exists.
func (r resuming) resume(reason Reason, text string) *Plan {
	plan := &Plan{Step: StepEmit, Reason: reason, Text: text, Config: r.p.etcdConfig(StateExisting, nil, "")}
	if reason == ResumeMember || r.o.restoredAsSuccessor(r.p) { // no quorum can confirm the only member before it starts
		plan.Entry = registrationAfterJoin(r.p, r.o)
	}
	return plan
}

// bootstrapAgain handles an initial member whose etcd failed after it had created its WAL, but before it wrote the
// first entry. etcd does not bootstrap on an existing WAL: it would run without members, and wait for a leader. If the
// other initial members failed in the same way, there will never be a leader.
//
// etcd writes a vote or an entry to its WAL before sending it to anyone, so an empty WAL proves the same as a bootstrap
// record: this member has never taken part. Once any member has started, this rule does not apply, because etcd then
// receives the log from that member's cluster.
func (r resuming) bootstrapAgain() *Plan {
	d, record := r.o.Disk, r.o.Disk.Record
	if !d.Unused || record == nil || r.o.existingClusterAnswers() || r.o.Heard {
		return nil
	}

	list, err := initialMembersOf(r.o.Discovery)
	if list.isStatic {
		list = list.withToken(record.Token)
	}

	mine := Registration(r.p.Name, r.p.PeerURLs, list.token)
	isInitialMember := err == nil && r.o.Discovery.Error == "" && list.isComplete() && list.has(mine)
	isSameStart := record.Token == list.token && record.MemberID == d.MemberID && d.MemberID.String() == mine.Key
	if !isInitialMember || !isSameStart || d.ClusterID != list.clusterID() {
		return nil
	}

	plan := list.recordStep(mine)
	plan.Text = fmt.Sprintf("%s: %s, and its etcd failed before it wrote anything to its WAL: "+
		"setting the empty WAL aside, so that etcd bootstraps again", list.source, list.roleText())
	return plan
}

// The data check predicts that etcd would crash, and that prediction can be wrong. An operator can therefore let etcd
// judge the data itself. This only ever starts the member to which the data belongs: the rules against a second cluster
// still apply, and no change is made to the cluster in order to start a member with such data.

var hintRepair = advice.Of("to archive the data and join as a new member, run: `elastic-etcd repair`")

var hintLenient = advice.Of("to start etcd anyway and let it check the data itself, set ELASTIC_ETCD_DATA_CHECK=warn or pass %s=warn", flagDataCheck)

// refuseDamagedData refuses data on which etcd would crash, or would start without its log.
func (d Disk) refuseDamagedData(p Policy) *Plan {
	repair := advice.Join(" Then, ", append(d.StepsBeforeJoin(), hintRepair)...)
	if d.MemberID == 0 {
		return refuse(DataDamaged, d.damageText(p), advice.Of("if etcd uses --wal-dir, pass the same %s here; otherwise, %s", flagWALDir, repair)).
			withForm(d.damageForm(p))
	}
	return refuse(DataDamaged, d.damageText(p), advice.Of("%s; %s", repair, hintLenient)).withForm(d.damageForm(p))
}

func (d Disk) damageText(p Policy) string {
	return fmt.Sprintf("the data directory %q is damaged: %s", p.DataDir, d.Detail)
}

// forbidChangesIfDamaged applies if the data is damaged, but etcd is allowed to try to start on it. It replaces a plan
// that would change anything with a refusal.
func (r resuming) forbidChangesIfDamaged(plan *Plan) *Plan {
	if r.o.Disk.Detail == "" || !plan.Step.Changes() {
		return plan
	}
	return refuse(DataDamaged, fmt.Sprintf("%s; starting etcd requires the step %q first (%s), "+
		"which is never performed on damaged data", r.o.Disk.damageText(r.p), plan.Step, plan.Reason), hintRepair)
}

// unlessLenient returns a refusal of the data check, or nil if the operator has turned those refusals into
// warnings.
func (p Policy) unlessLenient(refusal *Plan) *Plan {
	if refusal == nil || p.LenientData {
		return nil
	}
	return refusal.WithHint(advice.Of("%s; %s", refusal.Advice(), hintLenient))
}

// If a disk is rolled back to an older copy, the data looks intact. Only the leader's replication progress shows that
// entries are missing. etcd crashes on such data for as long as the current leader stays in office. Under a later
// leader, the member would continue without entries that it had acknowledged.

// checkNotRolledBack refuses a log that ends before the last entry that this member has acknowledged. It ignores a
// member that answers, because its etcd may have started after the disk was read. The hint advises giving up data, so
// the rule requires the same evidence as archiving the data does (see trust.go).
func (d Disk) checkNotRolledBack(p Policy, c Cluster, m Member) *Plan {
	held := m.Health.Match
	if d.Last == 0 || m.Health.Reached != "" || c.ProgressUnknown != "" || held <= d.Last || !d.hasStrongEvidence(c) {
		return nil
	}
	return refuse(DataDamaged,
		fmt.Sprintf("the data directory %q was rolled back: its log ends with entry %d, "+
			"but member %s acknowledged entry %d to the leader of cluster %s", p.DataDir, d.Last, m.ID, held, c.ID),
		advice.Of("use the newest data of this member; if it is lost, "+
			"to archive this copy and join as a new member, run: `elastic-etcd repair`"))
}

// Unmounted is a file system that should hold the data directory or the WAL directory, and is not mounted.
type Unmounted struct {
	Dir   string `json:"dir"`   // the data directory or the WAL directory
	Point string `json:"point"` // the mount point
	// File is the path of the record of etcd's last start, if the mount point is known from that record.
	File string `json:"file,omitempty"`
	// HasUnit reports that /etc/fstab or a mount unit names the mount point.
	HasUnit bool `json:"has_unit,omitempty"`
	// Outdated reports that Dir contains data from before the last start, which the mounted disk usually hides.
	Outdated bool `json:"outdated,omitempty"`
}

// Text says which disk is missing.
func (u Unmounted) Text() string {
	text := fmt.Sprintf("%s is on the disk at %s, which is not mounted", u.Dir, u.Point)
	if u.Outdated {
		text += "; the data in the directory underneath the mount point is older than the last start of etcd"
	}
	return text
}

// Hint explains how to continue, with the disk or without it.
func (u Unmounted) Hint() string { return u.Advice().String() }

// Advice is Hint with its command.
func (u Unmounted) Advice() advice.Advice {
	var steps []advice.Advice
	var commands []string
	if u.HasUnit {
		steps = append(steps, advice.Of("remove it from /etc/fstab, or delete its mount unit"))
		commands = append(commands, "systemctl daemon-reload")
	}
	if u.File != "" {
		commands = append(commands, "rm "+format.ShellWord(u.File))
	}
	steps = append(steps, advice.Of("run: `%s`", advice.Shell(strings.Join(commands, " && "))))
	return advice.Of("mount that disk, or a new and empty one, at %s; to continue without a disk there, %s",
		u.Point, advice.Join(", and ", steps...).If(advice.AsStated))
}

// refusal keeps the empty mount point from being mistaken for a lost disk. The host would otherwise remove its
// healthy member and join on the root disk, or bootstrap a second cluster there. It returns nil if u is nil.
//
// The plan is a refusal and not a wait, because the address, the certificates and the version of etcd all depend on
// the data. The caller waits for the disk before it derives them.
func (u *Unmounted) refusal() *Plan {
	if u == nil {
		return nil
	}
	return refuseForNow(DiskNotMounted, u.Text(), u.Advice())
}

// These rules keep a mistake in a path from changing the membership or losing writes.

// Moved holds the paths of this host's data at its last start, if the settings now name other paths.
type Moved struct {
	DataDir string `json:"data_dir"`
	WALDir  string `json:"wal_dir,omitempty"`
	File    string `json:"file"` // the record of that start
}

// Text returns the message that the data is not where it was.
func (m Moved) Text(p Policy) string {
	return fmt.Sprintf("this host has no data in %s, but at its last start it used %s", dirs(p.DataDir, p.WALDir), dirs(m.DataDir, m.WALDir))
}

// refusal keeps the empty directory from being mistaken for a lost disk, which would cause the removal of a healthy
// member.
func (m Moved) refusal(p Policy) *Plan {
	return refuse(DataElsewhere, m.Text(p),
		advice.Of("correct the setting (%s, %s), or move the data to the new path while etcd is stopped; "+
			"to continue without that data, run: `rm %s`", flagDataDir, flagWALDir, m.File).If(advice.AsStated))
}

// LongerLog is the WAL directory of the last start, if the next start would use another one with a shorter log of the
// same member and cluster.
type LongerLog struct {
	Dir      string `json:"dir"`
	HiddenBy string `json:"hidden_by,omitempty"` // the mount point that hides Dir
	Running  bool   `json:"running,omitempty"`   // an etcd still writes to it
	File     string `json:"file"`                // the record of that start
}

// Text returns the message that the data is an older copy.
func (l LongerLog) Text(p Policy) string {
	where := fmt.Sprintf("%q", l.Dir)
	if l.HiddenBy != "" {
		where += ", underneath the mount at " + l.HiddenBy
	}
	newer := "its last start has left a longer log in "
	if l.Running {
		newer = "its etcd still writes to the log in "
	}
	return fmt.Sprintf("%s is an older copy of this member's data, and would lose acknowledged writes: %s%s", dirs(p.DataDir, p.WALDir), newer, where)
}

// Hint explains how to continue, with the newer data or without it.
func (l LongerLog) Hint() string { return l.hint().String() }

func (l LongerLog) hint() advice.Advice {
	return advice.Of("stop etcd and copy the data again, or go back to the former directory; "+
		"to start on the older copy and lose those writes, stop etcd and run: `rm %s`", l.File).If(advice.AsStated)
}

func (l LongerLog) refusal(p Policy) *Plan { return refuse(DataElsewhere, l.Text(p), l.hint()) }

func dirs(dataDir, walDir string) string {
	if walDir == "" {
		return fmt.Sprintf("%q", dataDir)
	}
	return fmt.Sprintf("%q with the WAL directory %q", dataDir, walDir)
}
