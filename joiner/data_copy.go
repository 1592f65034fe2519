package joiner

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// A cloned machine has the data of a member that runs on another host. Commands identify this host's member by its
// data, so on the clone they would stop, restart or remove the original member, or answer in its name.
//
// The evidence for a clone is that the member answers while no etcd has this data open. A host that has moved does not
// meet that condition, because nothing answers for its member until its own etcd runs. Neither does a host behind NAT
// or in a container, whose etcd holds the lock of the data whatever address it answers at. Some file systems hide that
// lock, so a second piece of evidence is required: the member must have different peer URLs than this host, or answer
// at an address of another machine.

// CopyRecord keeps the proof that a data directory is a copy. Without it, a clone that waits would start as soon as the
// original reboots.
type CopyRecord struct {
	OriginalAt string `json:"original_at"` // where the original has answered
	File       string `json:"file"`        // the path of the record
}

// originalMember returns the member of c that runs on another host, if this host has a copy of its data.
func (d Disk) originalMember(p Policy, c Cluster) (m Member, isCopy bool) {
	if m, isListed := memberIn(d.Members, d.MemberID); isListed && d.isProvenCopy() {
		m.Health.Reached = d.OriginalAt
		return m, true
	}

	if d.isRecordedCopy() {
		m, _ = memberIn(d.Members, d.MemberID)
		return Member{ID: d.MemberID, Name: m.Name, PeerURLs: m.PeerURLs}, true
	}

	m, answers := d.answersWithoutData(c)
	isElsewhere := p.advertisesOther(m) || d.MemberRemote
	return m, (answers && isElsewhere) || d.isTakenOver(c)
}

// isTakenOver reports whether another machine replicates as the member of this data, and answers at none of its
// addresses. That is what the original sees if a clone with the same settings has started first.
func (d Disk) isTakenOver(c Cluster) bool {
	m, _ := c.member(d.MemberID)
	isIdle := d.State == DiskData && !d.Running && c.ID == d.ClusterID
	isAhead := d.Last != 0 && m.Health.Match > d.Last
	return isIdle && isAhead && m.Health.Following && m.Health.Reached == ""
}

func (d Disk) isRecordedCopy() bool { return d.State == DiskData && !d.Running && d.Copy != nil }

// MustRecordCopy reports whether a start that has ended with this plan has to write the CopyRecord.
func (d Disk) MustRecordCopy(plan Plan) bool {
	return plan.Step == StepRefuse && d.isProvenCopy() && d.Copy == nil
}

// isProvenCopy reports whether the evidence for a clone is strong enough to keep etcd down.
func (d Disk) isProvenCopy() bool { return d.State == DiskData && !d.Running && d.OriginalAt != "" }

// refuseCopy keeps a second etcd from running as the same member. Two such etcds take each other's connections, and
// those of a single member are two clusters. The start is retried while the original answers. Once that is silent, the
// refusal is final, because only the operator knows whether it will return.
func (r resuming) refuseCopy(plan *Plan) *Plan {
	refusal := CopiedData(r.p, r.o)
	switch d := r.o.Disk; {
	case refusal == nil || plan.Step == StepRefuse:
		return plan
	case d.isProvenCopy():
		refusal.Exit = ExitNotNow
		return refusal
	case d.isRecordedCopy():
		return refusal
	}
	return plan
}

// answersWithoutData returns the member of this host's data if it answers, although no etcd runs on that data.
func (d Disk) answersWithoutData(c Cluster) (Member, bool) {
	m, listed := c.member(d.MemberID)
	idle := d.State == DiskData && !d.Running
	return m, idle && c.ID == d.ClusterID && listed && m.Health.Reached != ""
}

// AnswersWithoutData returns the URL at which the member of this host's data answers although no etcd
// runs on that data, or "".
func (o Observation) AnswersWithoutData(p Policy) (url string) {
	c, _, _ := o.clusterToShow(p)
	if m, answers := o.Disk.answersWithoutData(c); answers {
		return m.Health.Reached
	}
	return ""
}

// CopiedData returns the refusal for a host whose data was copied from a member on another host. It returns nil for
// all other hosts.
func CopiedData(p Policy, o Observation) *Plan {
	c, _, _ := o.clusterToShow(p)
	m, isCopy := o.Disk.originalMember(p, c)
	if !isCopy {
		return nil
	}

	where := "answers at " + m.Health.Reached
	if m.Health.Reached == "" {
		if !o.Disk.isRecordedCopy() {
			return refuseTakenOver(p, m)
		}
		where = "answered at " + o.Disk.Copy.OriginalAt + " during an earlier start"
	}

	return refuse(DataElsewhere,
		fmt.Sprintf("this host is not a member: the data directory %q is a copy of the data of member %s, which %s",
			p.DataDir, describe(m), where), o.Disk.hintForCopy(p, m))
}

func (d Disk) hintForCopy(p Policy, m Member) advice.Advice {
	hint := advice.Of("to archive the copy and join as a new member, run: `elastic-etcd repair`")
	if !p.advertisesOther(m) {
		hint = advice.Of("give this host its own name and address (%s, %s); then, %s", flagName, flagPeerURLs, hint)
	}
	if d.Copy == nil {
		return hint
	}

	takeOver := advice.Of("only if the original is gone for good, to run its member here, run: "+
		"`rm %s && sync && systemctl restart %s`", d.Copy.File, p.unitName())
	if p.Unit == "" {
		takeOver = advice.Of("only if the original is gone for good, to let its member start here, run: "+
			"`rm %s && sync`", d.Copy.File)
	}
	return advice.Of("%s; %s", hint, takeOver.If(advice.AsStated))
}

// refuseTakenOver advises a repair, because this data lacks entries that the member has acknowledged since.
func refuseTakenOver(p Policy, m Member) *Plan {
	return refuse(DataElsewhere,
		fmt.Sprintf("another machine, probably a clone of this one, runs as member %s: "+
			"it replicates from the leader, but no etcd runs on the data directory %q", describe(m), p.DataDir),
		advice.Of("stop etcd on that machine, which is connected to the leader's peer port; "+
			"then, to archive this outdated data and join as a new member, run: `elastic-etcd repair`"))
}

// restartLockOfCopy lets a host with copied data reboot at any time. It must neither take nor release the restart
// lock of the original.
func restartLockOfCopy(p Policy, refusal Plan) Plan {
	if p.Releases {
		return *finish(HoldDone, "nothing is released, because "+refusal.Text)
	}
	return *mayStopNow(refusal.Text)
}
