package recovery

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// The reasons why a plan is not applied on a host, or not verified. docs/disaster.md says
// what each means.
const (
	// WrongHost: the data of this host is not of the cluster of the plan.
	WrongHost Reason = "wrong-host"
	// NotInPlan: the host has data that the plan does not know.
	NotInPlan Reason = "not-in-plan"
	// DataChanged: the data is not as it was when the plan was made.
	DataChanged Reason = "data-changed"
	// OtherPlan: another plan is under way, or was applied.
	OtherPlan Reason = "other-plan"
	// QuorumAnswers: the cluster has a quorum, so that it needs no recovery.
	QuorumAnswers Reason = "quorum-answers"
	// MemberAnswers: an etcd runs on the old data of another member, which may be newer.
	MemberAnswers Reason = "member-answers"
	// ServedTwice: another member serves the cluster too, probably after a recovery there.
	ServedTwice Reason = "served-twice"
	// NotConfirmed: the ID of the plan was not typed, or another one.
	NotConfirmed Reason = "not-confirmed"
)

// Host is what there is on a host on which a plan is applied.
type Host struct {
	// Cluster and Member are those of its data, zero if it has none.
	Cluster, Member joiner.ID
	// Running reports that an etcd uses the data.
	Running bool
	// Data is what recover collect finds now. It is needed only if no etcd runs.
	Data Survivor
	// Archived reports that the host has no data but an archive of it.
	Archived bool
	// Begun is the ID of the plan that is recorded in the data, "" for none. Open reports that
	// no start of etcd has carried it out yet. An etcd that runs then has the old list of members.
	Begun string
	Open  bool
	// Quorum lists the members of its cluster if that has a quorum. Mark is the ID of the
	// plan by which it was recovered, "" if it has no mark.
	Quorum []joiner.ID
	Mark   string
	// Elsewhere is the address at which another member of the plan answers, "" for none. It
	// is known before the plan is begun here, and once etcd runs here.
	Elsewhere string
}

// Step is the next thing to do on a host.
type Step string

// The steps. The host is looked at again after each of them.
const (
	Prepare Step = "prepare" // copy the data, and record the plan in it
	Start   Step = "start"   // start etcd, which carries the plan out
	Wait    Step = "wait"    // until etcd serves
	Mark    Step = "mark"    // write the mark into the cluster, and remove the record
	Archive Step = "archive" // put the data of a barred member aside
	GiveUp  Step = "give-up" // remove the record: the members have a quorum, and the data is as it was
	Done    Step = "done"
)

// Next returns the next step of a plan on a host. confirmed is the ID that a human typed.
// The error is a *Refusal.
func (p Plan) Next(h Host, confirmed string) (Step, error) {
	if refused := p.sound(); refused != nil {
		return "", refused
	}
	barred := slices.ContainsFunc(p.Barred, func(m Member) bool { return m.ID == h.Member })
	var step Step
	var refused *Refusal
	switch {
	case h.Member == 0 && h.Archived:
		return Done, nil
	case h.Member == 0:
		refused = refusef(NoData, "if the data is in another directory, add --data-dir=DIR. A fresh host needs no plan: start its etcd, and it joins", "this host has no data of an etcd member")
	case h.Cluster != p.Cluster:
		refused = refusef(WrongHost, "give the plan of this cluster, or run this on "+p.Chosen.at(), "the data of this host is of cluster %s, the plan is for cluster %s", h.Cluster, p.Cluster)
	case h.Member == p.Chosen.Member:
		step, refused = p.onChosen(h)
	case barred:
		step, refused = p.onBarred(h)
	default:
		refused = refusef(WrongHost, "run this on "+p.Chosen.at(), "the data of this host is of member %s, which the plan does not have", h.Member)
	}
	if refused == nil && confirmed != p.ID && (step == Prepare || step == Archive) {
		refused = p.unconfirmed(confirmed)
	}
	if refused != nil {
		return "", refused
	}
	return step, nil
}

// Trusted returns the cluster of the plan if it answers with a quorum, and this host can rely on
// that answer. Host.Quorum and Host.Mark are taken from it.
//
// While the plan is recorded in the data but not carried out, a quorum of the old members makes
// this host give the plan up. A single stranger must not be able to cause that, so then the
// answer counts only if TLS verifies it, or members that the data knows confirm it. Once an etcd
// runs on the data, any answer counts again.
func (p Plan) Trusted(o joiner.Observation) (joiner.Cluster, bool) {
	d := o.Disk
	pending := d.Recovery.Open() && !d.Running
	for _, c := range o.Clusters {
		if c.ID == p.Cluster && (!pending || d.Trusts(c)) {
			return c, true
		}
	}
	return joiner.Cluster{}, false
}

// AsksOthers reports whether the next step depends on the members that the plan leaves
// behind. That is so before anything is changed, and again once etcd is up here. etcd may
// have started after the disk was read, and then only the quorum shows it.
func (p Plan) AsksOthers(h Host) bool {
	if h.Begun == "" {
		return !h.Running && h.Member == p.Chosen.Member
	}
	return h.Begun == p.ID && (h.Running && !h.Open || slices.Contains(h.Quorum, h.Member))
}

// AsksCluster reports whether the next step depends on what the cluster tells this host. On the
// chosen host that is so once its etcd runs alone.
func (p Plan) AsksCluster(h Host) bool {
	return h.Cluster == p.Cluster && (h.Member != p.Chosen.Member || h.Running && !h.Open)
}

// sound refuses a file that is not a whole plan of this version.
func (p Plan) sound() *Refusal {
	switch {
	case p.Format != Format:
		return refusef(UnknownFormat, "use the same elastic-etcd for all commands of recover", "the plan has format %d, this elastic-etcd knows %d", p.Format, Format)
	case !p.Intact():
		return refusef(FileDamaged, "copy the file again, or run elastic-etcd recover plan again", "the plan is not as elastic-etcd recover plan wrote it")
	}
	return nil
}

func (p Plan) unconfirmed(typed string) *Refusal {
	text := "nothing is changed without the ID of the plan"
	if typed != "" {
		text = fmt.Sprintf("%q is not the ID of this plan", typed)
	}
	return refusef(NotConfirmed, "if the plan is right, run the same command with --confirm "+p.ID, "%s", text)
}

// onChosen decides for the host that becomes the cluster. Once the plan is recorded in
// its data, the rest follows, also after a crash at any point.
func (p Plan) onChosen(h Host) (Step, *Refusal) {
	switch {
	case h.Begun != "" && h.Begun != p.ID:
		return "", refusef(OtherPlan, "go on with that plan: elastic-etcd recover apply recovery-"+h.Begun+".json; or give it up, if it has not ended: stop etcd, move the directory member away, and rename the newest copy member.before-recovery-TIME to member; do the same with a WAL dir elsewhere",
			"plan %s is under way on this host", h.Begun)
	case h.Open && p.barsAny(h.Quorum): // else a later start of etcd would carry the plan out
		return GiveUp, nil
	case h.Open && h.Running:
		return "", refusef(EtcdRuns, fmt.Sprintf("stop it%s; then run this again. On a host without the unit, start etcd with the flags that elastic-etcd -o flags prints", p.Chosen.systemctl(": ", "stop")),
			"an etcd runs on the data of this host with all old members: it was started without elastic-etcd, which carries the plan out")
	case h.Elsewhere != "" && h.Begun != "":
		return "", p.servedTwice(h)
	case h.Quorum != nil:
		return p.onQuorum(h)
	case h.Elsewhere != "":
		return "", p.answered(h)
	case h.Begun != "" && h.Running:
		return Wait, nil
	case h.Begun != "":
		return Start, nil
	}
	return Prepare, unused(h, p.Chosen)
}

// answered refuses to begin while an old member runs. It may have acknowledged writes that
// this host lacks, and with this host it may be a quorum.
func (p Plan) answered(h Host) *Refusal {
	return refusef(MemberAnswers, "if more than half of the members can run, start etcd here: nothing is lost then. Otherwise stop etcd there, run on that host: elastic-etcd recover collect, and plan again with its file",
		"an old member runs at %s: its data may be newer, so nothing is changed", h.Elsewhere)
}

// servedTwice refuses to let this host take writes beside another one. Of two recoveries at
// once, each finds the other, or only one began in time: etcd serves before it is asked.
func (p Plan) servedTwice(h Host) *Refusal {
	return refusef(ServedTwice, fmt.Sprintf("decide which host keeps the cluster, and stop etcd on the other one%s; then run this command again where it is kept, and on the other host: elastic-etcd repair --yes", p.Chosen.systemctl(": ", "stop")),
		"a server at %s serves cluster %s too, as if it was recovered there at the same time: until one of them ends, this host takes no writes", h.Elsewhere, p.Cluster)
}

// onQuorum decides for a chosen host whose cluster serves. It is the recovered one if it
// has this member, and none that the plan bars.
func (p Plan) onQuorum(h Host) (Step, *Refusal) {
	left := p.barsAny(h.Quorum)
	switch {
	case h.Mark != "" && h.Mark != p.ID && (h.Begun == "" || !slices.Contains(h.Quorum, h.Member)):
		return "", refusef(OtherPlan, "run elastic-etcd status", "cluster %s was recovered already, by plan %s", p.Cluster, h.Mark)
	case left || !slices.Contains(h.Quorum, h.Member):
		return "", p.needless()
	case h.Mark == p.ID && h.Begun == "":
		return Done, nil
	case h.Begun == "":
		return "", p.needless()
	}
	return Mark, nil
}

func (p Plan) barsAny(members []joiner.ID) bool {
	return slices.ContainsFunc(p.Barred, func(m Member) bool { return slices.Contains(members, m.ID) })
}

func (p Plan) needless() *Refusal {
	return refusef(QuorumAnswers, "run elastic-etcd status, and start etcd on all hosts that have their data", "cluster %s has a quorum: no recovery is needed", p.Cluster)
}

// onBarred decides for a host that was left behind. Its data is put aside, so that it
// joins the recovered cluster as a new member.
func (p Plan) onBarred(h Host) (Step, *Refusal) {
	if left := slices.ContainsFunc(h.Quorum, func(id joiner.ID) bool { return id == h.Member }); left {
		return "", p.needless()
	}
	i := slices.IndexFunc(p.Survivors, func(s Survivor) bool { return s.Member == h.Member })
	if i < 0 && h.Mark != p.ID {
		return "", refusef(NotInPlan, "its data may be the newest: run elastic-etcd recover collect here, then recover plan again with this file too; if the plan was applied already, run elastic-etcd repair --yes",
			"the plan says that the data of member %s is lost, but this host has it", h.Member)
	}
	if i < 0 {
		return Archive, nil
	}
	return Archive, unused(h, p.Survivors[i])
}

// unused refuses data that an etcd uses, or has used since the plan was made.
func unused(h Host, then Survivor) *Refusal {
	switch {
	case h.Running:
		return refusef(EtcdRuns, "stop it, and run this again"+then.systemctl(": ", "stop"), "an etcd runs on the data of this host")
	case !then.SameData(h.Data):
		return refusef(DataChanged, "stop etcd on all hosts, then run elastic-etcd recover collect and recover plan again", "the data of this host has changed since the plan was made: it ended with %s, now with %s", then.end(), h.Data.end())
	}
	return nil
}

// Ended says what is left to do once the plan is done on this host.
func (p Plan) Ended(h Host) string {
	if h.Member == p.Chosen.Member && p.Chosen.Group {
		return fmt.Sprintf("cluster %s serves again, with this host as its only member (plan %s); now start etcd on the hosts where you stopped it, and resume the group's replacements: all join as new members", p.Cluster, p.ID)
	}
	if h.Member == p.Chosen.Member {
		return fmt.Sprintf("cluster %s serves again, with this host as its only member (plan %s); now start etcd on the other hosts, without their old data: they join as new members", p.Cluster, p.ID)
	}
	return fmt.Sprintf("this host has no data any more, and its archive is kept; once the cluster serves again on %s, start etcd here: it joins as a new member", p.Chosen.at())
}

// Consequences says what applying the plan does on this host.
func (p Plan) Consequences(h Host) string {
	var b strings.Builder
	if h.Member != p.Chosen.Member {
		fmt.Fprintf(&b, "PLAN %s on this host, whose member %s is left behind:\n", p.ID, h.Member)
		b.WriteString("  1. Its data is renamed to member.removed-TIME. Nothing is deleted.\n")
		b.WriteString("  2. The next start of etcd joins the recovered cluster as a new member.\n")
		return b.String()
	}
	fmt.Fprintf(&b, "PLAN %s on this host, whose member %s becomes the cluster:\n", p.ID, p.Chosen.called())
	b.WriteString("  1. Its data is copied to member.before-recovery-TIME.\n")
	fmt.Fprintf(&b, "  2. etcd starts as a cluster of one, with all %d entries of its log.\n", p.Chosen.LastIndex)
	if len(p.Barred) > 0 {
		fmt.Fprintf(&b, "  3. A host with the old data of %s is refused once it reaches this cluster.\n", names(p.Barred))
	}
	return b.String()
}
