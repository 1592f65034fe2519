package recovery

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// The reasons why a plan is not applied on a host, or fails verification. docs/reference/recovery-details.md explains each.
const (
	// WrongHost: the data on this host belongs to a different cluster than the plan, or to a member that the plan does
	// not list.
	WrongHost Reason = "wrong-host"
	// NotInPlan: the host has data that the plan assumes to be lost.
	NotInPlan Reason = "not-in-plan"
	// DataChanged: the data has changed since the plan was made.
	DataChanged Reason = "data-changed"
	// OtherPlan: another plan is in progress, or was already applied.
	OtherPlan Reason = "other-plan"
	// QuorumAnswers: the cluster has a quorum, so it needs no recovery.
	QuorumAnswers Reason = "quorum-answers"
	// MemberAnswers: an etcd is running on the old data of another member, which may be newer.
	MemberAnswers Reason = "member-answers"
	// ServedTwice: another member is also serving the cluster, probably because it was recovered there too.
	ServedTwice Reason = "served-twice"
	// NotConfirmed: the operator gave no plan ID, or the wrong one.
	NotConfirmed Reason = "not-confirmed"
	// BackupAhead means that the backups have writes that the chosen survivor lacks.
	BackupAhead Reason = "backup-ahead"
)

// Host describes the current state of a host on which a plan is being applied.
type Host struct {
	// Cluster and Member are the IDs in the host's data, or zero if it has no data.
	Cluster, Member joiner.ID
	// Running reports that an etcd is using the data.
	Running bool
	// Data is what recover collect would find now. It is needed only if no etcd is running.
	Data Survivor
	// Archived reports that the host has an archive of its data. It matters only if the data itself is gone.
	Archived bool
	// Begun is the ID of the plan that recover apply has begun on this host and recorded in the data directory, or ""
	// if there is none. Open reports that no start of etcd has applied that plan yet, so an etcd that is running still
	// has the old member list.
	Begun string
	Open  bool
	// Quorum lists the members of the host's cluster, if the cluster has a quorum. Mark is the plan ID in the
	// cluster's recovery marker, or "" if it has no marker.
	Quorum []joiner.ID
	Mark   string
	// Elsewhere is the address at which another member of the plan answers, or "" if none does. The other members are
	// probed before the plan begins on this host, and again once etcd is running here.
	Elsewhere string
}

// Step is the next thing to do on a host.
type Step string

// The steps. The host is observed again after each of them.
const (
	Prepare Step = "prepare" // copy the data, and record the plan in it
	Start   Step = "start"   // start etcd, which applies the plan
	Wait    Step = "wait"    // until etcd serves
	Mark    Step = "mark"    // write the recovery marker into the cluster, and remove the record
	Archive Step = "archive" // move the data of an excluded member aside
	GiveUp  Step = "give-up" // remove the record, because the old members have a quorum; the data is unchanged
	Done    Step = "done"
)

// Next returns the next step of a plan on a host. The parameter confirmed is the plan ID that the operator entered. The
// error is a *Refusal.
func (p Plan) Next(h Host, confirmed string) (Step, error) {
	if refused := p.validate(); refused != nil {
		return "", refused
	}

	barred := slices.ContainsFunc(p.Barred, func(m Member) bool { return m.ID == h.Member })
	var step Step
	var refused *Refusal
	switch {
	case h.Member == 0 && h.Archived:
		return Done, nil
	case h.Member == 0:
		refused = refusef(NoData, advice.Of("if the data is in another directory, add --data-dir=DIR. "+
			"A fresh host needs no plan: start its etcd, and it joins"),
			"this host has no data of an etcd member")
	case h.Cluster != p.Cluster:
		refused = refusef(WrongHost, advice.Of("pass the plan for this cluster, or run this on %s",
			p.Chosen.hostName()),
			"the data of this host belongs to cluster %s, but the plan is for cluster %s", h.Cluster, p.Cluster)
	case h.Member == p.Chosen.Member:
		step, refused = p.nextOnChosenHost(h)
	case barred:
		step, refused = p.nextOnExcludedHost(h)
	default:
		refused = refusef(WrongHost, advice.Of("run this on %s", p.Chosen.hostName()), "the data of this host belongs to member %s, which the plan does not list", h.Member)
	}

	needsConfirmation := step == Prepare || step == Archive
	if refused == nil && confirmed != p.ID && needsConfirmation {
		refused = p.refuseUnconfirmed(confirmed)
	}

	if refused != nil {
		return "", refused
	}

	return step, nil
}

// Trusted returns the cluster of the plan if it answers with a quorum, and this host can rely on
// that answer. Host.Quorum and Host.Mark are taken from it.
//
// While the plan is recorded in the data but not yet applied, a quorum of the old members makes this host abandon the
// plan. A single unknown server must not be able to cause that. So during that time, an answer is accepted only if TLS
// verifies it, or if members that are listed in the data confirm it. Once an etcd is running on the data, any answer
// is accepted again.
func (p Plan) Trusted(o joiner.Observation) (joiner.Cluster, bool) {
	d := o.Disk
	pending := d.Recovery.Open() && !d.Running
	isAccepted := func(c joiner.Cluster) bool { return !pending || d.Trusts(c) }
	for _, c := range o.Clusters {
		if c.ID == p.Cluster && isAccepted(c) {
			return c, true
		}
	}
	return joiner.Cluster{}, false
}

// AsksOthers reports whether the members that the plan leaves behind must be probed before the next step. That is the
// case before anything is changed, and again once etcd is up on this host. If etcd started after the disk was read,
// Host.Running is still false, so this host also counts as up if Host.Quorum contains its member.
func (p Plan) AsksOthers(h Host) bool {
	if h.Begun == "" {
		return !h.Running && h.Member == p.Chosen.Member
	}
	isUp := h.runsRecovered() || slices.Contains(h.Quorum, h.Member)
	return h.Begun == p.ID && isUp
}

// runsRecovered reports whether etcd is running, and no recorded plan is still waiting to be applied.
func (h Host) runsRecovered() bool { return h.Running && !h.Open }

// AsksCluster reports whether the next step depends on the cluster's answers. On the chosen host, it only depends on
// them once its etcd is running as the only member.
func (p Plan) AsksCluster(h Host) bool {
	needsAnswer := h.Member != p.Chosen.Member || h.runsRecovered()
	return h.Cluster == p.Cluster && needsAnswer
}

// validate refuses a plan that is damaged, or has a different format version.
func (p Plan) validate() *Refusal {
	switch {
	case p.Format != Format:
		return refusef(UnknownFormat, advice.Of("use the same version of elastic-etcd for all recover commands"),
			"the plan has format %d, but this elastic-etcd reads format %d", p.Format, Format)
	case !p.Intact():
		return refusef(FileDamaged, advice.Of("copy the file again, or run `elastic-etcd recover plan` again"),
			"the plan was changed or damaged after elastic-etcd recover plan wrote it")
	}
	return nil
}

func (p Plan) refuseUnconfirmed(entered string) *Refusal {
	text := "nothing is changed without the ID of the plan"
	if entered != "" {
		text = fmt.Sprintf("%q is not the ID of this plan", entered)
	}
	return refusef(NotConfirmed, advice.Of("if the plan is right, run the same command with --confirm %s", p.ID), "%s", text)
}

// nextOnChosenHost returns the next step on the host that the cluster is rebuilt from. Once the plan is recorded in its
// data, the remaining steps follow from that record, even after a crash at any point.
func (p Plan) nextOnChosenHost(h Host) (Step, *Refusal) {
	switch {
	case h.Begun != "" && h.Begun != p.ID:
		return "", refusef(OtherPlan, advice.Of("continue with that plan: "+
			"`elastic-etcd recover apply recovery-%s.json`; or, if it has not finished, abandon it: stop etcd, "+
			"move the directory member away, and rename the newest copy member.before-recovery-TIME to member; "+
			"if the WAL is in a separate directory, do the same there", h.Begun),
			"plan %s is in progress on this host", h.Begun)
	case h.Open && p.excludesAny(h.Quorum): // otherwise a later start of etcd would apply the plan
		return GiveUp, nil
	case h.Open && h.Running:
		return "", refusef(EtcdRuns, advice.Of("stop it%s; then run this again. On a host without the unit, "+
			"start etcd with the flags that elastic-etcd -o flags prints", p.Chosen.systemctl(": ", "stop")),
			"an etcd runs on the data of this host with the old member list: it was started without elastic-etcd, so the plan was not applied")
	case h.Elsewhere != "" && h.Begun != "":
		return "", p.refuseServedTwice(h)
	case h.Quorum != nil:
		return p.nextWithQuorum(h)
	case h.Elsewhere != "":
		return "", p.refuseOldMemberRunning(h)
	case h.Begun != "" && h.Running:
		return Wait, nil
	case h.Begun != "":
		return Start, nil
	}

	return Prepare, checkUnchanged(h, p.Chosen)
}

// refuseOldMemberRunning refuses to begin while an old member is running. That member may have acknowledged writes
// that this host lacks, and the two together may form a quorum.
func (p Plan) refuseOldMemberRunning(h Host) *Refusal {
	return refusef(MemberAnswers, advice.Of("if more than half of the members can run, start etcd here, "+
		"and nothing is lost. Otherwise stop etcd on that host, run `elastic-etcd recover collect` there, "+
		"and make a new plan that includes its file").On(advice.ThoseHosts),
		"an old member runs at %s: its data may be newer, so nothing was changed", h.Elsewhere)
}

// refuseServedTwice refuses to let this host accept writes while another host serves the same cluster. Each host
// starts serving before it probes the others. So if two recoveries run simultaneously, at least one of them detects
// the other.
func (p Plan) refuseServedTwice(h Host) *Refusal {
	return refusef(ServedTwice, advice.Of("decide which host keeps the cluster, and stop etcd on the other one%s; "+
		"then run this command again on the host that keeps it, and on the other host run: "+
		"`elastic-etcd repair`", p.Chosen.systemctl(": ", "stop")).On(advice.ThoseHosts),
		"a server at %s serves cluster %s too, probably because it was recovered there at the same time: "+
			"this host accepts no writes until one of the two is stopped", h.Elsewhere, p.Cluster)
}

// nextWithQuorum returns the next step on the chosen host when its cluster has a quorum. That cluster is the recovered
// one if it includes this member, and none of the members that the plan excludes.
func (p Plan) nextWithQuorum(h Host) (Step, *Refusal) {
	hasOldMember := p.excludesAny(h.Quorum)
	recoveringHere := h.Begun != "" && slices.Contains(h.Quorum, h.Member)
	switch {
	case h.Mark != "" && h.Mark != p.ID && !recoveringHere:
		return "", refusef(OtherPlan, advice.Of("run `elastic-etcd status`"), "cluster %s was already recovered by plan %s", p.Cluster, h.Mark)
	case hasOldMember || !slices.Contains(h.Quorum, h.Member):
		return "", p.refuseNotNeeded()
	case h.Mark == p.ID && h.Begun == "":
		return Done, nil
	case h.Begun == "":
		return "", p.refuseNotNeeded()
	}

	return Mark, nil
}

func (p Plan) excludesAny(members []joiner.ID) bool {
	return slices.ContainsFunc(p.Barred, func(m Member) bool { return slices.Contains(members, m.ID) })
}

func (p Plan) refuseNotNeeded() *Refusal {
	return refusef(QuorumAnswers, advice.Of("run `elastic-etcd status`, "+
		"and start etcd on all hosts that have their data"),
		"cluster %s has a quorum: no recovery is needed", p.Cluster)
}

// nextOnExcludedHost returns the next step on a host whose member the plan excludes. Its data is moved aside, so that
// the host joins the recovered cluster as a new member.
func (p Plan) nextOnExcludedHost(h Host) (Step, *Refusal) {
	if slices.Contains(h.Quorum, h.Member) {
		return "", p.refuseNotNeeded()
	}

	i := slices.IndexFunc(p.Survivors, func(s Survivor) bool { return s.Member == h.Member })
	if i < 0 && h.Mark != p.ID {
		return "", refusef(NotInPlan, advice.Of("its data may be the newest: "+
			"run `elastic-etcd recover collect` here, then recover plan again with this file too; "+
			"if the plan was applied already, run %s", joiner.Policy{Unit: plainOrEmpty(p.Chosen.Unit)}.RepairLine(h.Member)),
			"the plan says that the data of member %s is lost, but this host has it", h.Member)
	}

	if i < 0 {
		return Archive, nil
	}

	return Archive, checkUnchanged(h, p.Survivors[i])
}

// checkUnchanged refuses data that an etcd is using, or has used since the plan was made.
func checkUnchanged(h Host, then Survivor) *Refusal {
	switch {
	case h.Running:
		return refusef(EtcdRuns, advice.Of("stop it, and run this again%s", then.systemctl(": ", "stop")), "an etcd runs on the data of this host")
	case !then.SameData(h.Data):
		return refusef(DataChanged, advice.Of("stop etcd on all hosts, "+
			"then run `elastic-etcd recover collect` and recover plan again").On(advice.EachHost),
			"the data of this host has changed since the plan was made: its log ended with %s, and now ends with %s",
			then.lastEntry(), h.Data.lastEntry())
	}
	return nil
}

// Ended returns a message that says what is left to do once the plan is complete on this host.
func (p Plan) Ended(h Host) string {
	if h.Member == p.Chosen.Member {
		return fmt.Sprintf("cluster %s serves again, with this host as its only member (plan %s); now %s", p.Cluster, p.ID, p.HowToRejoin())
	}
	return fmt.Sprintf("the data of this host has been archived; "+
		"once the cluster serves again on %s, start etcd here: it joins as a new member", p.Chosen.hostName())
}

// HowToRejoin says how the other hosts become members of the recovered cluster.
func (p Plan) HowToRejoin() string {
	if p.Chosen.Unadopted {
		return "keep etcd off on the other hosts, which are not adopted, until elastic-etcd repair has run there"
	}
	if p.Chosen.Group {
		return "start etcd on the hosts where you stopped it, and resume the group's replacements: all join as new members"
	}
	return "start etcd on the other hosts, without their old data: they join as new members"
}

// Effects describes what applying the plan does on this host.
func (p Plan) Effects(h Host) Section {
	if h.Member != p.Chosen.Member {
		return Section{fmt.Sprintf("on this host, whose member %s is left behind", h.Member), []string{
			"Its data is renamed to member.removed-TIME. Nothing is deleted.",
			"The next start of etcd joins the recovered cluster as a new member.",
		}}
	}

	items := []string{
		"Its data is copied to member.before-recovery-TIME.",
		fmt.Sprintf("etcd starts as the only member, with all %d entries of its log.", p.Chosen.LastIndex),
	}
	if len(p.Barred) > 0 {
		items = append(items, fmt.Sprintf("A host with the old data of %s is refused once it reaches this cluster.", names(p.Barred)))
	}

	return Section{fmt.Sprintf("on this host, whose member %s becomes the cluster", p.Chosen.displayName()), items}
}
