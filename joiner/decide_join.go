package joiner

import (
	"fmt"
	"strings"
)

// joining holds the input of a host that joins a cluster with a quorum.
type joining struct {
	p Policy
	o Observation
	c Cluster
}

// decide first handles members whose name or peer URLs conflict with this host's.
// Without a conflict the strategy decides.
func (j joining) decide() *Plan {
	if plan := j.o.ownURLsTaken(j.p, &j.c); plan != nil {
		return plan
	}
	for _, m := range j.c.Members {
		if plan := j.collision(m); plan != nil {
			return plan
		}
	}
	return j.admit()
}

// collision handles a member with a peer URL or the name of this host. A dead member
// with the same name is treated like any other dead member.
func (j joining) collision(m Member) *Plan {
	switch {
	case sameURLs(m.PeerURLs, j.p.PeerURLs) && j.o.unused(m):
		return j.adopt(m)
	case sameURLs(m.PeerURLs, j.p.PeerURLs):
		if plan := j.lateFounder(m); plan != nil {
			return plan
		}
		return j.formerSelf(m)
	case overlap(m.PeerURLs, j.p.PeerURLs):
		return j.overlapping(m)
	case m.Started() && m.Name == j.p.Name:
		return j.namesake(m)
	}
	return nil
}

// unused reports whether a member entry was never used: the member has not published
// its name, and its log is empty. A founder's entry has a name from the start, so this
// host's founder record must prove that its etcd never ran.
func (o Observation) unused(m Member) bool {
	if m.Started() || m.Health.Match > 0 || o.ranAs(m.ID) {
		return false
	}
	return m.Name == "" || o.recordFor(m.ID)
}

// ranAs reports whether a spent record shows that this host once ran as this member.
// Its data is lost or archived.
func (o Observation) ranAs(id ID) bool {
	r := o.Disk.Record
	return r != nil && r.Spent && r.MemberID != 0 && r.MemberID == id
}

// recordFor reports whether an unspent founder record of this member exists.
func (o Observation) recordFor(id ID) bool {
	r := o.Disk.Record
	return r != nil && !r.Spent && r.MemberID == id
}

// adopt starts this host as an existing, unused member entry. The administrator added
// the entry, or an interrupted run did, or it belongs to a late founder.
//
// The emitted member list must still be correct when etcd starts. So this host holds
// the intent until then.
func (j joining) adopt(m Member) *Plan {
	if plan := j.mayAdopt(m); plan != nil {
		return plan
	}
	if plan := j.mayHaveRun(m); plan != nil {
		return plan
	}
	if plan := j.unresponsiveMember(); plan != nil && !j.o.EtcdVersion.atLeast(firstBoundedJoinWait) {
		return plan
	}
	if plan := j.ensureIntent(0); plan != nil && (j.p.Strategy != Prepare || plan.Step == StepWait) {
		return plan
	}
	if plan := j.c.forget(j.p); plan != nil && !m.Learner {
		return plan // the member count is back at its target
	}
	state := "has never run"
	if j.unproven(m) {
		state = "has no name yet (the leader does not report whether it has run)"
	}
	return j.start(m, fmt.Sprintf("cluster %s lists this host as %s, which %s: joining as this member", j.c.ID, m.label(), state))
}

// mayAdopt returns a refusal if this host's etcd could not or must not start as this entry.
func (j joining) mayAdopt(m Member) *Plan {
	return first(j.o.deliverable, j.o.launchable, j.withinQuota, j.listable, j.anyDialable, j.imageFits, func() *Plan { return j.mayStart(m) }, j.withoutV2)
}

// unproven reports whether an entry only seems unused. It may have got the log, and lost it before
// it published its name. etcd panics if it starts as such a member under the same leader.
func (j joining) unproven(m Member) bool {
	return j.c.ProgressUnknown != "" && !j.o.Added && !j.o.recordFor(m.ID)
}

// maxProgressMisses is how many probes in a row may lack the leader's progress before we stop
// waiting for it. A port that only speaks gRPC never serves it. So many probes take about two seconds.
const maxProgressMisses = 8

// mayHaveRun waits until the leader tells whether an entry has run. If it never tells, this host
// starts: an entry that never starts is a burden on the quorum.
func (j joining) mayHaveRun(m Member) *Plan {
	if !j.unproven(m) || j.o.Untold >= maxProgressMisses {
		return nil
	}
	return wait(NoEvidence, fmt.Sprintf("cluster %s lists this host as %s, and only the leader knows whether that member has run: %s", j.c.ID, m.label(), j.c.ProgressUnknown), leaderHint)
}

// start emits the configuration of a member that has never run.
func (j joining) start(m Member, text string) *Plan {
	return &Plan{Step: StepEmit, Reason: JoinListed, Word: j.c.Word, Text: text,
		Entry: announcement(j.p, j.o),
		Config: &EtcdConfig{
			Name: j.p.Name, DataDir: j.p.DataDir, WALDir: j.p.WALDir,
			InitialAdvertisePeerURLs: j.p.PeerURLs,
			InitialCluster:           memberList(j.p.Name, m.ID, j.c.Members),
			InitialClusterState:      StateExisting,
		}}
}

// label names the member by its ID. A predicted member has none yet.
func (m Member) label() string {
	if m.ID == 0 {
		return "a member"
	}
	return "member " + m.ID.String()
}

// formerSelf handles this host's member entry after the loss of its data. A member must
// never start again without its log.
func (j joining) formerSelf(m Member) *Plan {
	text := fmt.Sprintf("cluster %s lists this host as member %s, but its data directory %q is empty", j.c.ID, describe(m), j.p.DataDir)
	return j.held(m, held{
		text: text, removed: FormerSelf,
		inUse: OwnURLsInUse, inUseHint: advise("pass the data directory of the running etcd (%s), or give this host another peer URL", flagDataDir),
		kept: FormerSelfKept, keptHint: fmt.Sprintf("run: etcdctl member remove %s && etcdctl member add %s", m.ID, memberAdd(j.p)+j.learnerOption(m)),
	})
}

// overlapping handles a member that shares some, but not all, peer URLs with this host.
// etcd refuses to add the same peer URL twice.
func (j joining) overlapping(m Member) *Plan {
	reason := URLsHeld
	if !m.Started() {
		reason = EntryMismatch
	}
	return j.held(m, held{
		text:    fmt.Sprintf("member %s has the peer URLs %q, which overlap with %q of this host", describe(m), m.PeerURLs, j.p.PeerURLs),
		removed: reason,
		inUse:   URLsInUse, inUseHint: advise("give every host unique peer URLs (%s)", flagPeerURLs),
		kept: URLsHeld, keptHint: fmt.Sprintf("run: elastic-etcd evict %s", m.ID),
	})
}

// held holds the reasons and texts for a member that has a peer URL of this host. The
// member must be removed before this host can be added.
type held struct {
	text      string
	removed   Reason // the member is dead and is removed
	inUse     Reason // the member is alive
	inUseHint advice
	kept      Reason // the member is dead, and the strategy keeps it
	keptHint  string
}

func (j joining) held(m Member, h held) *Plan {
	switch verdictOn(j.p, j.c, m) {
	case alive:
		if j.mayHaveDied(m) {
			return watch(h.text + ", and other members name it as leader: waiting to see whether it is still alive")
		}
		return refuse(h.inUse, h.text+", and that member is running", h.inUseHint)
	case starting:
		return j.c.inFlightPlan()
	case undecided:
		return j.watching(m, "it has a peer URL of this host")
	case unknowable:
		return noEvidence(j.c, m)
	}
	if !j.p.removes() {
		return refuse(h.kept, fmt.Sprintf("%s, and strategy %q never removes a member", h.text, j.p.Strategy), h.keptHint)
	}
	return j.remove(m, h.removed, h.text)
}

// mayHaveDied reports whether a silent leader may have died so recently that the
// members still name it.
func (j joining) mayHaveDied(m Member) bool {
	return j.c.onlyNamed(m) && j.o.watched() < Duration(electionGrace)
}

func (j joining) namesake(m Member) *Plan {
	if plan := j.p.named(); plan != nil { // this host may get another name
		return plan
	}
	switch verdictOn(j.p, j.c, m) {
	case alive:
		if j.mayHaveDied(m) {
			return watch(fmt.Sprintf("member %s has the name of this host, and other members name it as leader: waiting to see whether it is still alive", describe(m)))
		}
		return refuse(NameInUse, fmt.Sprintf("member %s runs at %q and has the name of this host", describe(m), m.PeerURLs),
			advise("give every host a unique name (%s)", flagName))
	case starting:
		return j.c.inFlightPlan()
	case undecided:
		return j.watching(m, "it has the name of this host")
	}
	return nil
}

// watching collects evidence about a member. It refuses early if this host could not
// join anyway.
func (j joining) watching(m Member, why string) *Plan {
	if plan := j.clearToJoin(); plan != nil {
		return plan
	}
	return watchingMember(j.c, m, why)
}

func watchingMember(c Cluster, m Member, why string) *Plan {
	plan := watch(fmt.Sprintf("watching whether member %s is dead (%s): %s", describe(m), why, evidence(c, m)))
	if m.Health.Unclear != "" {
		plan.Text += "; it answers, but the answer is not understood: " + m.Health.Unclear
		return plan.withHint(advise("correct the certificates, the clock or the user; if another server has the address of that member now, docs/troubleshooting.md explains what to do (watch-members)"))
	}
	return plan
}

func memberAdd(p Policy) string {
	return fmt.Sprintf("%s --peer-urls=%s", p.Name, strings.Join(p.PeerURLs, ","))
}
