package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// DecideRepair returns the next plan of a host whose data is to be replaced. It is a pure function, like Decide. It
// only archives the data. The next start of etcd removes the former member and joins as a new one. The data is archived
// only if a dry run shows that this join would succeed.
func DecideRepair(p Policy, o Observation) Plan {
	return *explain(repairing{p, o}.decide(), o.withWitnesses, o.Disk.nameArchives, o.shortenFailure)
}

// repairing holds the input of a host whose data is to be archived, so that it joins as a new member.
type repairing struct {
	p Policy
	o Observation
}

func (r repairing) decide() *Plan {
	switch disputed := r.o.awaitAgreement(); {
	case r.o.Disk.Running:
		return r.refuseRunning()
	case r.o.Disk.Unmounted != nil:
		return r.o.Disk.Unmounted.refusal()
	case r.o.Disk.State == DiskFresh:
		return r.alreadyArchived()
	case disputed != nil:
		return r.explainDataKept("", disputed)
	case r.o.Disk.NoArchive != "":
		return refuse(DataUnarchivable, fmt.Sprintf("the data in %q cannot be archived: %s", r.p.DataDir, r.o.Disk.NoArchive),
			advice.Of("move older archives (*.removed-*) or other files elsewhere, "+
				"then run `elastic-etcd repair` again"))
	}

	c, several := r.o.clusterToJoin()
	switch {
	case c == nil || several:
		return r.keepDataWithoutCluster()
	case r.o.Disk.ClusterID != 0 && r.o.Disk.ClusterID != c.ID:
		return refuseForeignData(r.p, r.o, *c)
	}

	if end := last(r.predictRejoin()); end.Step != StepEmit {
		if end.Reason == ClusterFull { // for example for a copy, or for a member that was replaced
			end = *end.WithHint(advice.Of("if the cluster does not need this host, leave its etcd stopped%s; %s",
				r.p.disableHint(), end.Advice()))
		}
		return r.explainDataKept(afterRepair, &end)
	}

	return r.archiveForRepair(*c)
}

// refuseRunning has steps of its own, because its hint ends with the command that comes first.
func (r repairing) refuseRunning() *Plan {
	text := fmt.Sprintf("etcd is running on the data directory %q: its data is not archived", r.p.DataDir)
	stop := r.p.systemctlHint("stop")
	plan := refuse(RepairRunning, text, advice.Of("stop etcd, then run elastic-etcd repair again%s", stop))

	steps := []advice.Advice{advice.Of("stop etcd%s", stop), advice.Of("then run: `elastic-etcd repair`")}
	plan.Steps = advice.Join("; ", steps...).Steps()
	return plan.withForm(&advice.Form{Verdict: "etcd is running, so its data is not archived", Steps: steps})
}

// RepairSteps predicts the steps of a repair and of the next start of etcd. It returns
// nil if the data is not archived.
func RepairSteps(p Policy, o Observation) []Plan {
	p.Consents = true
	plan := DecideRepair(p, o)
	if plan.Step != StepArchive {
		return nil
	}
	return append([]Plan{plan}, repairing{p, o}.predictRejoin()...)
}

// predictRejoin predicts the steps of the first start after the repair.
func (r repairing) predictRejoin() []Plan {
	r.o.Disk = r.o.Disk.archivedAs(r.o.Discovery.Token)
	return Foresee(r.p, r.o)
}

// archivedAs returns the state of the disk after its data was archived. The spent record shows that etcd has run
// here, so this host never bootstraps again.
func (d Disk) archivedAs(token string) Disk {
	return Disk{State: DiskFresh, ReadOnly: d.ReadOnly, Archives: d.Archives, Record: &Record{Token: token, MemberID: d.MemberID, Spent: true}}
}

// archiveForRepair archives the data if the operator has confirmed it.
func (r repairing) archiveForRepair(c Cluster) *Plan {
	text := fmt.Sprintf("%s; cluster %s has a quorum without this host (%s)", r.describeData(), c.ID, c.Word)
	if !r.p.Consents {
		return refuse(RepairUnasked, text+": nothing is changed without --yes",
			advice.Of("to archive the data and join as a new member, run: `elastic-etcd repair --yes`")).
			summarized("nothing is changed without --yes")
	}

	short := fmt.Sprintf("archiving the data in %q", r.p.DataDir)
	if r.o.Disk.State == DiskDamaged {
		short += ", which is damaged: " + r.o.Disk.Detail
	} else if r.startWithData().Reason == ResumeMember {
		short += ", although its member could still resume"
	}

	plan := Plan{
		Step:      StepArchive,
		Reason:    Repair,
		Cluster:   c.ID,
		RecordRun: true,
		Text:      text + ": archiving the data; the next start of etcd joins as a new member",
	}
	return plan.summarized(short)
}

// alreadyArchived completes a repair whose data is already archived, possibly by an interrupted run.
func (r repairing) alreadyArchived() *Plan {
	plan := finish(RepairDone, fmt.Sprintf("the data directory %q has no member data", r.p.DataDir))
	if len(r.o.Disk.Archives) > 0 {
		plan.Text += ", and " + r.o.Disk.archivesText()
	}
	start := advice.Of("start etcd with elastic-etcd%s", r.p.systemctlHint("start"))
	plan.Text += "; to join as a new member, " + start.String()
	return plan.summarized(fmt.Sprintf("The data directory %q is ready for a new member.", r.p.DataDir)).
		followedBy(advice.Of("To join, %s", start))
}

// startWithData predicts a start of etcd without the repair.
func (r repairing) startWithData() Plan {
	r.o.Elapsed = max(r.o.Elapsed, resumeGrace)
	r.o.Unwatched = 0
	r.o.Confirmed = 0
	return Decide(r.p, r.o)
}

func (r repairing) describeData() string {
	text := fmt.Sprintf("the data directory %q", r.p.DataDir)
	if r.o.Disk.ClusterID != 0 {
		text += fmt.Sprintf(" holds member %s of cluster %s", r.o.Disk.MemberID, r.o.Disk.ClusterID)
	}
	switch {
	case r.o.Disk.State != DiskDamaged:
		return fmt.Sprintf("%s; with this data, starting etcd results in %s", text, r.startWithData().Reason)
	case r.o.Disk.ClusterID != 0:
		return fmt.Sprintf("%s and is damaged: %s", text, r.o.Disk.Detail)
	}
	return fmt.Sprintf("%s is damaged, and its cluster is unknown: %s", text, r.o.Disk.Detail)
}

// afterRepair introduces the predicted result of the first start after a repair.
const afterRepair = "after a repair, starting etcd would result in: "

// explainDataKept explains why the data is not archived: the plan prevents this host from joining
// again.
func (r repairing) explainDataKept(what string, plan *Plan) *Plan {
	plan.form = nil // it would not say that the data is kept
	if plan.Step == StepWatch {
		plan.Text = fmt.Sprintf("the data in %q is not archived yet: %s", r.p.DataDir, plan.Text)
		return plan
	}
	plan.Text = fmt.Sprintf("the data in %q is kept: %s%s", r.p.DataDir, what, plan.Text)
	return plan
}

// keepDataWithoutCluster handles a host that no cluster can admit now. Its data may be the only
// copy.
func (r repairing) keepDataWithoutCluster() *Plan {
	plan := &r.predictRejoin()[0]
	holdsBack := plan.Step == StepWait || plan.Step == StepRefuse
	if !holdsBack || slices.Contains(bootstrapReasons, plan.Reason) {
		plan = waitForQuorum(r.o)
	}

	if plan.Reason != ClusterNoQuorum && plan.Reason != ClusterUnreachable {
		return r.explainDataKept(afterRepair, plan)
	}

	hint := advice.Of("start the other members, then run `elastic-etcd repair` again")
	if v, lives := r.o.startedView(); lives && (Cluster{Members: v.Members}).voterCount() == 2 {
		collect := advice.Of("stop etcd there, and run: `elastic-etcd recover collect`").On(advice.OtherHosts)
		hint = advice.Of("recover the cluster from the other member (%s): %s; "+
			"when the cluster is running again, run `elastic-etcd repair` here", v.From, collect)
	}

	return r.explainDataKept("a repair needs a quorum of the other members: ", plan.WithHint(hint))
}

// bootstrapReasons lists the reasons that do not apply to a host with data, because its cluster already exists.
var bootstrapReasons = []Reason{FoundersMissing, FoundersDiffer, FounderNotListed, FounderLostDisk}
