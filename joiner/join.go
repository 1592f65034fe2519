package joiner

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// joining holds the input of a host that joins a cluster with a quorum.
type joining struct{ inCluster }

// decide first handles members whose name or peer URLs conflict with this host's. If there is no conflict, the join
// strategy decides.
func (j joining) decide() *Plan {
	return first(
		func() *Plan { return j.o.checkOwnURLsFree(j.p, &j.c) },
		j.handleCollisions,
		j.applyStrategy,
	)
}

func (j joining) handleCollisions() *Plan {
	for _, m := range j.c.Members {
		if plan := j.handleCollision(m); plan != nil {
			return plan
		}
	}
	return nil
}

// handleCollision handles a member with a peer URL or the name of this host. A dead member
// with the same name is treated like any other dead member.
func (j joining) handleCollision(m Member) *Plan {
	switch {
	case sameURLs(m.PeerURLs, j.p.PeerURLs) && j.o.Disk.isUnusedEntry(m):
		return j.adopt(m)
	case sameURLs(m.PeerURLs, j.p.PeerURLs):
		if plan := j.recordLateInitialMember(m); plan != nil {
			return plan
		}
		return j.handleFormerSelf(m)
	case overlap(m.PeerURLs, j.p.PeerURLs):
		return j.handleOverlappingURLs(m)
	case m.Started() && m.Name == j.p.Name:
		return j.handleNameConflict(m)
	}

	return nil
}

// isUnusedEntry reports whether a member entry has never been used: the member has not published its name, and its log
// is empty. The entry of an initial member has a name from the beginning, so in that case this host's bootstrap record
// must prove that its etcd never ran.
func (d Disk) isUnusedEntry(m Member) bool {
	if m.Started() || m.Health.Match > 0 || d.ranAs(m.ID) {
		return false
	}
	return m.Name == "" || d.hasUnspentRecordOf(m.ID)
}

// ranAs reports whether a spent bootstrap record (see BootstrapRecord.Spent) shows that this host once ran as this member. The
// data of that member has since been lost or archived.
func (d Disk) ranAs(id ID) bool {
	r := d.Record
	return r != nil && r.Spent && r.MemberID != 0 && r.MemberID == id
}

// hasUnspentRecordOf reports whether an unspent bootstrap record of this member exists.
func (d Disk) hasUnspentRecordOf(id ID) bool {
	r := d.Record
	return r != nil && !r.Spent && r.MemberID == id
}

// adopt starts this host as a member entry that exists but has never been used. The entry was added by the
// administrator or by an interrupted run, or it belongs to an initial member that starts late.
//
// The emitted member list must still be correct when etcd starts, so this host holds the membership lock until
// then.
func (j joining) adopt(m Member) *Plan {
	if plan := admission(j).checkBeforeAdopting(m); plan != nil {
		return plan
	}

	if plan := j.awaitProofUnused(m); plan != nil {
		return plan
	}

	// Before 3.6, a joining etcd waits forever for a member that hangs.
	if plan := j.handleHangingMembers(); plan != nil && !j.o.EtcdVersion.atLeast(firstBoundedJoinWait) {
		return plan
	}

	if plan := j.lockToAdopt(); plan != nil {
		return plan
	}

	if plan := j.c.deleteJoinRecord(j.p); plan != nil && !m.Learner {
		return plan // the cluster has its former number of members again, so the join record is obsolete
	}

	state := "has never run"
	if j.onlyLooksUnused(m) {
		state = "has no name yet (the leader does not report whether it has run)"
	}

	return j.emitJoin(m, fmt.Sprintf("cluster %s lists this host as %s, which %s: joining as this member", j.c.ID, m.label(), state))
}

// lockToAdopt takes the membership lock for the start of an existing entry. With the strategy prepare, this host
// waits for the lock of another host, but takes none itself.
func (j joining) lockToAdopt() *Plan {
	plan := j.ensureLock(0)
	if plan != nil && j.p.Strategy == Prepare && plan.Step != StepWait {
		return nil
	}
	return plan
}

// onlyLooksUnused reports whether an entry looks unused, but nothing proves that it is. The member may have received
// the log, and lost it before it published its name. etcd panics if it starts as such a member under the same leader.
func (j joining) onlyLooksUnused(m Member) bool {
	return j.c.ProgressUnknown != "" && !j.o.Added && !j.o.Disk.hasUnspentRecordOf(m.ID)
}

// maxProgressMisses is how many consecutive probes may lack the leader's progress before this host stops waiting
// for it. A port that only speaks gRPC never serves the progress. This many probes take about two seconds.
const maxProgressMisses = 8

// awaitProofUnused waits until the leader reports whether the entry has run. If the leader never does, this host
// starts anyway, because a member that never starts weakens the quorum.
func (j joining) awaitProofUnused(m Member) *Plan {
	if !j.onlyLooksUnused(m) || j.o.Untold >= maxProgressMisses {
		return nil
	}
	return wait(NoEvidence, fmt.Sprintf("cluster %s lists this host as %s, "+
		"and only the leader knows whether that member has run: %s",
		j.c.ID, m.label(), j.c.ProgressUnknown), leaderHint)
}

// emitJoin emits the configuration of a member that has never run.
func (j joining) emitJoin(m Member, text string) *Plan {
	return &Plan{
		Step:      StepEmit,
		Reason:    JoinListed,
		Witnesses: j.c.Witnesses,
		Text:      text,
		Entry:     registrationAfterJoin(j.p, j.o),
		Config:    j.p.etcdConfig(StateExisting, memberList(j.p.Name, m.ID, j.c.Members), ""),
	}
}

// label names the member by its ID. A member that is added in a dry run has no ID.
func (m Member) label() string {
	if m.ID == 0 {
		return "a member"
	}
	return "member " + m.ID.String()
}

// handleFormerSelf handles this host's member entry after the loss of its data. A member must
// never start again without its log.
func (j joining) handleFormerSelf(m Member) *Plan {
	text := fmt.Sprintf("cluster %s lists this host as member %s, but its data directory %q is empty", j.c.ID, describe(m), j.p.DataDir)
	arguments, promotion := j.addArguments(m)
	return j.resolveURLConflict(m, urlConflict{
		text:            text,
		reasonIfRemoved: FormerSelf,
		reasonIfAlive:   OwnURLsInUse,
		hintIfAlive:     advice.Of("pass the data directory of the running etcd (%s), or give this host another peer URL", flagDataDir),
		reasonIfKept:    FormerSelfKept,
		hintIfKept: advice.Of("run: `etcdctl member remove %s && etcdctl member add %s`%s",
			m.ID, arguments, promotion),
	})
}

// handleOverlappingURLs handles a member that shares some, but not all, peer URLs with this host.
// etcd refuses to add the same peer URL twice.
func (j joining) handleOverlappingURLs(m Member) *Plan {
	reason := URLsHeld
	if !m.Started() {
		reason = EntryMismatch
	}
	return j.resolveURLConflict(m, urlConflict{
		text:            fmt.Sprintf("member %s has the peer URLs %q, which overlap with %q of this host", describe(m), m.PeerURLs, j.p.PeerURLs),
		reasonIfRemoved: reason,
		reasonIfAlive:   URLsInUse,
		hintIfAlive:     advice.Of("give every host unique peer URLs (%s)", flagPeerURLs),
		reasonIfKept:    URLsHeld,
		hintIfKept:      advice.Of("run: `elastic-etcd evict %s`", m.ID),
	})
}

// urlConflict holds the reasons and texts for a member that has a peer URL of this host. The member must be removed
// before this host can be added.
type urlConflict struct {
	text            string
	reasonIfRemoved Reason // the member is dead and is removed
	reasonIfAlive   Reason // the member is alive
	hintIfAlive     advice.Advice
	reasonIfKept    Reason // the member is dead, and the strategy keeps it
	hintIfKept      advice.Advice
}

func (j joining) resolveURLConflict(m Member, h urlConflict) *Plan {
	switch verdictOn(j.p, j.c, m) {
	case alive:
		if j.mayHaveDied(m) {
			return watch(h.text + ", and other members name it as leader: waiting to see whether it is still alive")
		}
		return refuse(h.reasonIfAlive, h.text+", and that member is running", h.hintIfAlive)
	case starting:
		return j.c.waitForLock()
	case undecided:
		return j.watchIfJoinPossible(m, "it has a peer URL of this host")
	case unknowable:
		return waitForEvidence(j.c, m)
	}

	if !j.p.mayRemoveMembers() {
		return refuse(h.reasonIfKept, fmt.Sprintf("%s, and strategy %q never removes a member", h.text, j.p.Strategy), h.hintIfKept)
	}

	return j.remove(m, h.reasonIfRemoved, h.text)
}

// mayHaveDied reports whether an unreachable leader may have died so recently that the members still name it as
// their leader.
func (in inCluster) mayHaveDied(m Member) bool {
	return in.c.aliveOnlyAsLeader(m) && in.o.watchedFor() < Duration(electionGrace)
}

// handleNameConflict handles a started member that has the same name as this host.
func (j joining) handleNameConflict(m Member) *Plan {
	if plan := j.p.checkRealName(); plan != nil { // this host may still get another name
		return plan
	}

	switch verdictOn(j.p, j.c, m) {
	case alive:
		if j.mayHaveDied(m) {
			return watch(fmt.Sprintf("member %s has the name of this host, and other members name it as leader: waiting to see whether it is still alive", describe(m)))
		}
		return refuse(NameInUse, fmt.Sprintf("member %s runs at %q and has the name of this host", describe(m), m.PeerURLs),
			advice.Of("give every host a unique name (%s)", flagName))
	case starting:
		return j.c.waitForLock()
	case undecided:
		return j.watchIfJoinPossible(m, "it has the name of this host")
	}

	return nil
}

// watchIfJoinPossible keeps collecting evidence about a member. It refuses right away if this host could not join even
// after the member's removal.
func (j joining) watchIfJoinPossible(m Member, why string) *Plan {
	if plan := admission(j).checkBeforeJoin(); plan != nil {
		return plan
	}
	return watchMember(j.c, m, why)
}

func watchMember(c Cluster, m Member, why string) *Plan {
	plan := watch(fmt.Sprintf("watching whether member %s is dead (%s): %s", describe(m), why, evidenceText(c, m))).
		summarized(fmt.Sprintf("watching whether %s is dead: no answer for %s", m.displayName(), m.Health.Unreachable.Round()))
	if m.Health.IsDisplaced() {
		plan.Text += "; another server has its address: " + m.Health.Stranger
	}
	if m.Health.mayHaveAnswered() {
		plan.Text += "; it answers, but the answer is not understood: " + m.Health.Unclear
		return plan.WithHint(advice.Of("correct the certificates, the clock or the user; " +
			"if another server has the address of that member now, docs/reference/troubleshooting.md explains what to do (watch-members)"))
	}
	return plan
}

func memberAddArguments(p Policy) string {
	return fmt.Sprintf("%s --peer-urls=%s", p.Name, strings.Join(p.PeerURLs, ","))
}

// maxUnapplied is how far the applied index may be behind the commit index before etcd rejects requests
// (maxGapBetweenApplyAndCommitIndex in etcd).
const maxUnapplied = 5000

// NeedsEntries reports whether the etcd that the plan starts could hang in an idle cluster, so that the caller must
// force new raft entries. A joining etcd that has received a raft snapshot counts the snapshot as applied only when the
// next entry arrives. Until then it rejects its own request to publish its URLs, with "too many requests". This happens
// in any cluster with a long log, and therefore in every cluster that was recovered or restored.
func (o Observation) NeedsEntries(plan Plan) (cluster ID, needs bool) {
	c, _ := o.clusterToJoin()
	if plan.Reason != JoinListed || c == nil || c.API != "v3" {
		return 0, false
	}
	return c.ID, slices.ContainsFunc(c.Members, func(m Member) bool {
		return max(m.Health.Match, m.Details.Committed) > maxUnapplied
	})
}

// An administrator may add this host as the second voter of a single-member cluster (etcdctl member add). That
// cluster has no quorum until this host's etcd runs, so no quorum can confirm the member list. This host then
// relies on the list of the first member alone.
//
// No write is lost that way. Every commit since the add needs both voters, so the first member knows of every later
// membership change. That is not true if the first member has restarted: until it has a quorum, it may report an
// outdated member list. In that state only its peer port answers, so this host accepts the list only from the client
// port.

// joinAsSecondVoter replaces a plan that waits for a quorum, if this host is the second voter of a
// cluster of one.
func (s searching) joinAsSecondVoter(plan *Plan) *Plan {
	j, one, mine, found := s.clusterOfOne()
	if !found || !slices.Contains([]Reason{ClusterNoQuorum, InitialMemberLostDisk, InitialMembersDiffer}, plan.Reason) || !s.allViewsAgree(j.c) {
		return plan
	}

	if f, silent := s.unreachableOutside(j.c); silent {
		return plan.WithHint(advice.Of("%s lists this host as the second voter of that cluster, but a newer list may be at %s: "+
			"start the etcd there, or remove that address from the settings of this host", one.Health.Reached, f.URL))
	}

	if one.Name == s.p.Name {
		return j.handleNameConflict(one)
	}

	if plan := admission(j).checkBeforeAdopting(mine); plan != nil {
		return plan
	}

	if plan := s.o.etcd().refuseMembersReturnAmong(j.c.ID, []Member{one}); plan != nil {
		return plan
	}

	// With a spent bootstrap record, this host may have run as that member and lost its log. With unapplied entries,
	// the first member's list may lack a later change.
	ran := s.o.Disk.Record != nil && s.o.Disk.Record.Spent
	if behind, known := one.Details.Unapplied(); ran || !known || behind > 0 { // known only from the client port
		return plan.WithHint(advice.Of("this host is the second voter of that cluster; if its etcd has never run as %s, "+
			"start it once by hand, as the user of etcd: %s; when the cluster serves, stop it, and start the unit",
			mine.label(), etcdCommand(*j.emitJoin(mine, "").Config)))
	}

	return j.emitJoin(mine, fmt.Sprintf("cluster %s lists this host as %s, which has never run, and has no quorum without it: "+
		"joining as its second voter", j.c.ID, mine.label()))
}

// etcdCommand returns the command that starts etcd by hand with this configuration.
func etcdCommand(c EtcdConfig) string {
	listen := slices.Clone(c.InitialAdvertisePeerURLs)
	for i, u := range listen {
		if own, err := url.Parse(u); err == nil && !areAllIPAddresses([]string{u}) { // etcd can only listen on IP addresses
			listen[i] = own.Scheme + "://0.0.0.0:" + own.Port()
		}
	}

	command := "etcd --listen-peer-urls=" + format.ShellWord(strings.Join(listen, ","))
	for _, s := range c.Settings() {
		command += " --" + s.Flag + "=" + format.ShellWord(s.Value)
	}

	if strings.Contains(command, "=https:") {
		command += " and the --peer-...-file flags of its unit"
	}

	return command
}

// clusterOfOne returns the cluster that is waiting for this host as its second voter. It also returns the first member
// of that cluster (one) and the entry of this host (mine).
func (s searching) clusterOfOne() (j joining, one, mine Member, found bool) {
	for _, v := range s.o.Views {
		if len(v.Members) != 2 {
			continue
		}
		one, mine = v.Members[0], v.Members[1]
		if one.isEntryOf(s.p) {
			one, mine = mine, one
		}
		c := Cluster{
			ID:        v.ClusterID,
			From:      v.From,
			Named:     v.Named,
			Version:   one.Version,
			Members:   v.Members,
			Witnesses: Witnesses{{URL: one.Health.Reached, Member: one.ID, Verified: v.Verified, Named: v.Named}},
		}
		if mine.isEntryOf(s.p) && one.Started() && !one.Learner && one.Health.Reached != "" && s.o.mayJoin(c) {
			return joining{inCluster{s.p, s.o, c}}, one, mine, true
		}
	}

	return joining{}, Member{}, Member{}, false
}

// isEntryOf reports whether a member is a voter that was added for this host and has never run. Initial members are
// excluded, because they have a name from the beginning.
func (m Member) isEntryOf(p Policy) bool {
	return sameURLs(m.PeerURLs, p.PeerURLs) && m.Name == "" && !m.Started() && !m.Learner && m.Health.Reached == ""
}

// allViewsAgree reports whether every answer contains the member list of this cluster, and none claims a quorum.
func (s searching) allViewsAgree(c Cluster) bool {
	list := MemberList{Cluster: c.ID, Members: c.Members}.agreementKey()
	return len(s.o.Clusters) == 0 && !slices.ContainsFunc(s.o.Views, func(v View) bool {
		return v.Claims || MemberList{Cluster: v.ClusterID, Members: v.Members}.agreementKey() != list
	})
}

// unreachableOutside returns a configured address that does not answer and is not on any host of this cluster.
func (s searching) unreachableOutside(c Cluster) (Failure, bool) {
	return find(s.o.Failures, func(f Failure) bool {
		answers := slices.ContainsFunc(s.o.Views, func(v View) bool { return v.From == f.URL })
		return f.Named && !answers && !slices.ContainsFunc(c.Members, func(m Member) bool { return onHosts(f.URL, slices.Concat(m.PeerURLs, m.ClientURLs)) })
	})
}
