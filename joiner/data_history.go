package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// etcd derives all IDs from the initial members, so a second bootstrap at the same addresses gives the same IDs. If a
// disk of the first cluster then comes back, raft takes its entries for the leader's, and the member serves other data
// than the rest. These rules keep such a disk out. They cannot know which of the two histories the operator wants, so
// they archive nothing, unless the member has provably diverged from the cluster's own log (see data_selfrepair.go).

// KeyComparison is the result of comparing a few keys in a stopped member's data with those of the running members.
// Members that have shown nothing are in neither list.
type KeyComparison struct {
	// Difference says how the data contradicts the members in Differing, which have all given the same answer.
	Difference string `json:"difference,omitempty"`
	Differing  []ID   `json:"differing,omitempty"`
	// Agreeing are the members that have the newest key of the data, and contradict it in no other.
	Agreeing []ID `json:"agreeing,omitempty"`
}

// WithoutAnswersOf returns the comparison as if some members had not answered.
func (k KeyComparison) WithoutAnswersOf(isOutvoted func(ID) bool) KeyComparison {
	k.Differing, k.Agreeing = filter.Drop(k.Differing, isOutvoted), filter.Drop(k.Agreeing, isOutvoted)
	return k
}

// checkHistory refuses data that a quorum contradicts, or has contradicted at an earlier start.
func (r resuming) checkHistory() *Plan {
	if proof := r.otherHistory(); proof != "" {
		return r.repairSelfOr(r.refuseOtherHistory(proof))
	}

	if r.hasLongerLog() && !r.p.LenientData {
		return watch(fmt.Sprintf("the log in %q is committed up to entry %d, but that of cluster %s only up to %d: "+
			"its leader may be new", r.p.DataDir, r.o.Disk.Commit, r.c.ID, r.c.committed()))
	}
	return nil
}

// OtherHistory returns the proof on which a start is refused, because the data has another history than its cluster.
// A start must record it as Disk.OtherHistory. It returns "" if there is none. It leaves out the verdict on an outvoted
// member, which the host has recorded already.
func (o Observation) OtherHistory(p Policy) (proof string) {
	o.SelfRepair = nil
	return resumingOf(p, o).otherHistory()
}

func (r resuming) otherHistory() (proof string) {
	d := r.o.Disk
	isIdle := d.State == DiskData && !d.Running
	isRemoved := r.hasQuorum && !r.listed && d.mayArchive(r.p, r.c)
	isOverruled := r.p.LenientData || d.Recovery.Open()

	switch keys := r.o.Keys; {
	case !isIdle || isRemoved || isOverruled:
		return ""
	case r.isCredibleQuorum(keys.Differing):
		return keys.Difference
	case r.hasLongerLog() && r.o.watchedFor() >= resumeGrace:
		return fmt.Sprintf("its log is committed up to entry %d, but that of the cluster only up to %d",
			d.Commit, r.c.committed())
	case r.wasOutvoted(): // the few keys of this comparison may all be equal
		return "a quorum has contradicted its data while its etcd ran"
	case r.isCredibleQuorum(keys.Agreeing):
		// This refutes the proof that an earlier start may have recorded.
		return ""
	}
	// Nothing is conclusive, as when no quorum answers, so what an earlier start has recorded stands.
	return d.OtherHistory
}

// isCredibleQuorum reports whether these members can speak for the cluster. Fewer than a quorum may be the odd ones
// themselves.
//
// Without TLS, the member list must come from several hosts, of which the data knows one (see trust.go). That is less
// than archiving needs, because the cluster may have replaced members while the old disk was away.
func (r resuming) isCredibleQuorum(members []ID) bool {
	voters := count(r.c.onlyVoters(), func(m Member) bool { return slices.Contains(members, m.ID) })
	isOnKnownHost := func(w Witness) bool {
		return slices.ContainsFunc(r.o.Disk.Members, func(m Member) bool { return r.o.Disk.listsAt(m.ID, w.URL) })
	}

	isCredible := r.c.isVerified() || (r.c.isCertain() && slices.ContainsFunc(r.c.Witnesses, isOnKnownHost))
	return r.listed && isCredible && voters >= quorum(r.c.voterCount())
}

// hasLongerLog reports whether the log has committed entries that the cluster has never committed. A new leader reports
// an older commit index for a moment, so the difference has to last.
func (r resuming) hasLongerLog() bool {
	leader, _ := r.c.member(r.c.Leader)
	committed := r.c.committed()
	isAhead := committed != 0 && r.o.Disk.Commit > max(committed, leader.Health.Match) // a leader has all of those
	return r.listed && isAhead && r.o.Disk.hasStrongEvidence(r.c)
}

// committed returns the leader's commit index, or 0 if that is unknown.
func (c Cluster) committed() uint64 {
	leader, _ := c.member(c.Leader)
	return leader.Details.Committed
}

// refuseOtherHistory offers both ways, because this disk may be the only one with the data that the operator wants.
func (r resuming) refuseOtherHistory(proof string) *Plan {
	p, d := r.p, r.o.Disk
	text := fmt.Sprintf("the data in %q has another history than the members of cluster %s, "+
		"as after a divergence, or a second bootstrap at the same addresses: %s", p.DataDir, d.ClusterID, proof)

	rejoin := advice.Of("if the data of the other members is right, archive this data and join as a new member: %s",
		p.RepairLine(d.MemberID))
	if !r.hasQuorum && r.wasOutvoted() { // its own stop may be why the others have no quorum
		rejoin = advice.Join("; ", advice.Of("the other members have no quorum; to see how to start or recover them, run on one of their hosts: "+
			"`elastic-etcd status`").On(advice.OtherHosts), rejoin)
	}
	stopOthers := advice.Of("if only this data is right, adopt each other host that runs etcd without elastic-etcd, "+
		"and archive the data on all of them: `elastic-etcd repair --for-restore --yes%s%s`", r.onlyOthers(), p.unitFlag()).
		On(advice.OtherHosts)
	startOthers := advice.Of("after that recovery, start etcd on each other host%s", p.systemctlHint("start")).On(advice.OtherHosts)

	hint := advice.Join("; ", rejoin, stopOthers, r.howToContinueAlone(), startOthers)
	return refuse(DataForeign, text, hint.If(advice.AsStated))
}

// onlyOthers returns the flag that limits a repair to the other members. Their hosts join with new IDs after the
// recovery, so the line does no harm if it is run again, or on this host.
func (r resuming) onlyOthers() advice.Shell {
	members := r.c.Members
	if !r.hasQuorum {
		members = r.o.Disk.Members
	}

	others := filter.Drop(members, func(m Member) bool { return m.ID == r.o.Disk.MemberID })
	if len(others) == 0 {
		return ""
	}
	return " " + MembersFlag(mapped(others, func(m Member) ID { return m.ID })...)
}

func (r resuming) howToContinueAlone() advice.Advice {
	lost := r.o.Disk.otherMembers()
	if lost == "" { // the only member needs no recovery
		return advice.Of("then start etcd on this host once with %s=warn", flagDataCheck)
	}
	return advice.Of("only in that case, then recover the cluster on this host: `elastic-etcd recover --lost=%s%s`", lost, r.p.unitFlag())
}

// DisownedData returns the refusal for a host whose data has the IDs of a member, but is not that member's data: it is
// a copy (see CopiedData), or has another history. It returns nil for all other hosts.
func DisownedData(p Policy, o Observation) *Plan {
	if refusal := CopiedData(p, o); refusal != nil {
		return refusal
	}

	r := resumingOf(p, o)
	if proof := r.otherHistory(); proof != "" {
		return r.refuseOtherHistory(proof)
	}
	return nil
}
