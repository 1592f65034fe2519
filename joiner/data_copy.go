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

// originalMember returns the member of c that runs on another host, if this host has a copy of its data.
func (d Disk) originalMember(p Policy, c Cluster) (m Member, isCopy bool) {
	if m, isListed := memberIn(d.Members, d.MemberID); isListed && d.isProvenCopy() {
		m.Health.Reached = d.OriginalAt
		return m, true
	}

	m, answers := d.answersWithoutData(c)
	isElsewhere := p.advertisesOther(m) || d.MemberRemote
	return m, answers && isElsewhere
}

// isProvenCopy reports whether the evidence for a clone is strong enough to keep etcd down.
func (d Disk) isProvenCopy() bool { return d.State == DiskData && !d.Running && d.OriginalAt != "" }

// refuseCopy keeps a second etcd from running as the same member. Two such etcds take each other's connections, and
// those of a single member are two clusters. The start is retried, because the original may be about to stop, as in the
// migration of a machine.
func (r resuming) refuseCopy(plan *Plan) *Plan {
	refusal := CopiedData(r.p, r.o)
	if refusal == nil || !r.o.Disk.isProvenCopy() || plan.Step == StepRefuse {
		return plan
	}

	refusal.Exit = ExitNotNow
	return refusal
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
	hint := advice.Of("to archive the copy and join as a new member, run: `elastic-etcd repair`")
	if !p.advertisesOther(m) {
		hint = advice.Of("give this host its own name and address (%s, %s); then, %s", flagName, flagPeerURLs, hint)
	}
	return refuse(DataElsewhere,
		fmt.Sprintf("this host is not a member: the data directory %q is a copy of the data of member %s, which answers at %s",
			p.DataDir, describe(m), m.Health.Reached), hint)
}

// restartLockOfCopy lets a host with copied data reboot at any time. It must neither take nor release the restart
// lock of the original.
func restartLockOfCopy(p Policy, refusal Plan) Plan {
	if p.Releases {
		return *finish(HoldDone, "nothing is released, because "+refusal.Text)
	}
	return *mayStopNow(refusal.Text)
}
