package joiner

import (
	"fmt"
	"slices"
)

// DecideRepair returns the next plan of a host whose data is to be replaced. It is a pure function, like Decide. It
// only archives the data. The next start of etcd removes the former member and joins as a new one. The data is archived
// only if a dry run shows that this join would succeed.
func DecideRepair(p Policy, o Observation) Plan {
	return o.nameArchives(o.withWitnesses(*decideRepair(p, o)))
}

func decideRepair(p Policy, o Observation) *Plan {
	switch d, disputed := o.relevantDispute(); {
	case o.Disk.Running:
		return refuse(RepairRunning, fmt.Sprintf("etcd is running on the data directory %q: its data is not archived", p.DataDir),
			"stop etcd, then run elastic-etcd repair again"+p.systemctlHint("stop"))
	case o.Disk.Unmounted != nil:
		return o.Disk.Unmounted.refusal()
	case o.Disk.State == DiskFresh:
		return o.alreadyArchived(p)
	case disputed:
		return explainDataKept(p, "", waitForListsToAgree(d))
	case o.Disk.NoArchive != "":
		return refuse(DataUnarchivable, fmt.Sprintf("the data in %q cannot be archived: %s", p.DataDir, o.Disk.NoArchive),
			"move older archives (*.removed-*) or other files elsewhere, then run elastic-etcd repair again")
	}
	c, several := o.clusterToJoin()
	switch {
	case c == nil || several:
		return o.keepDataWithoutCluster(p)
	case o.Disk.ClusterID != 0 && o.Disk.ClusterID != c.ID:
		return refuseForeignData(p, o, *c)
	}
	if end := last(o.predictRejoin(p)); end.Step != StepEmit {
		if end.Reason == ClusterFull { // for example for a copy, or for a member that was replaced
			end = *end.withHint(advise("if the cluster does not need this host, leave its etcd stopped%s; %s", p.systemctlHint("disable --now"), end.advice()))
		}
		return explainDataKept(p, afterRepair, &end)
	}
	return o.archiveForRepair(p, *c)
}

// RepairSteps predicts the steps of a repair and of the next start of etcd. It returns
// nil if the data is not archived.
func RepairSteps(p Policy, o Observation) []Plan {
	p.Consents = true
	plan := DecideRepair(p, o)
	if plan.Step != StepArchive {
		return nil
	}
	return append([]Plan{plan}, o.predictRejoin(p)...)
}

// predictRejoin predicts the steps of the first start after the repair.
func (o Observation) predictRejoin(p Policy) []Plan {
	o.Disk = o.Disk.archivedAs(o.Discovery.Token)
	return Foresee(p, o)
}

// archivedAs returns the state of the disk after its data was archived. The spent record shows that etcd has run
// here, so this host never bootstraps again.
func (d Disk) archivedAs(token string) Disk {
	return Disk{State: DiskFresh, ReadOnly: d.ReadOnly, Archives: d.Archives, Record: &Record{Token: token, MemberID: d.MemberID, Spent: true}}
}

// archiveForRepair archives the data if the operator has confirmed it.
func (o Observation) archiveForRepair(p Policy, c Cluster) *Plan {
	text := fmt.Sprintf("%s; cluster %s has a quorum without this host (%s)", o.describeData(p), c.ID, c.Word)
	if !p.Consents {
		return refuse(RepairUnasked, text+": nothing is changed without --yes", "to archive the data and join as a new member, run: elastic-etcd repair --yes")
	}
	return &Plan{Step: StepArchive, Reason: Repair, Cluster: c.ID, RecordRun: true, Text: text + ": archiving the data; the next start of etcd joins as a new member"}
}

// alreadyArchived completes a repair whose data is already archived, possibly by an interrupted run.
func (o Observation) alreadyArchived(p Policy) *Plan {
	plan := finish(RepairDone, fmt.Sprintf("the data directory %q has no member data", p.DataDir))
	if len(o.Disk.Archives) > 0 {
		plan.Text += ", and " + o.Disk.archivesText()
	}
	plan.Text += "; to join as a new member, start etcd with elastic-etcd" + p.systemctlHint("start")
	return plan
}

// describeData describes the data to archive.
func (o Observation) describeData(p Policy) string {
	text := fmt.Sprintf("the data directory %q", p.DataDir)
	if o.Disk.ClusterID != 0 {
		text += fmt.Sprintf(" holds member %s of cluster %s", o.Disk.MemberID, o.Disk.ClusterID)
	}
	o.Elapsed, o.Unwatched, o.Confirmed = max(o.Elapsed, resumeGrace), 0, 0
	switch without := Decide(p, o); {
	case o.Disk.State != DiskDamaged:
		return fmt.Sprintf("%s; with this data, starting etcd results in %s", text, without.Reason)
	case o.Disk.ClusterID != 0:
		return fmt.Sprintf("%s and is damaged: %s", text, o.Disk.Detail)
	}
	return fmt.Sprintf("%s is damaged, and its cluster is unknown: %s", text, o.Disk.Detail)
}

// afterRepair introduces the predicted result of the first start after a repair.
const afterRepair = "after a repair, starting etcd would result in: "

// explainDataKept explains why the data is not archived: the plan prevents this host from joining
// again.
func explainDataKept(p Policy, what string, plan *Plan) *Plan {
	if plan.Step == StepWatch {
		plan.Text = fmt.Sprintf("the data in %q is not archived yet: %s", p.DataDir, plan.Text)
		return plan
	}
	plan.Text = fmt.Sprintf("the data in %q is kept: %s%s", p.DataDir, what, plan.Text)
	return plan
}

// keepDataWithoutCluster handles a host that no cluster can admit now. Its data may be the only
// copy.
func (o Observation) keepDataWithoutCluster(p Policy) *Plan {
	plan := &o.predictRejoin(p)[0]
	holdsBack := plan.Step == StepWait || plan.Step == StepRefuse
	if !holdsBack || slices.Contains(bootstrapReasons, plan.Reason) {
		plan = waitForQuorum(o)
	}
	if plan.Reason != ClusterNoQuorum && plan.Reason != ClusterUnreachable {
		return explainDataKept(p, afterRepair, plan)
	}
	hint := advise("start the other members, then run elastic-etcd repair again")
	if v, lives := o.startedView(); lives && (Cluster{Members: v.Members}).voterCount() == 2 {
		hint = advise("recover the cluster from the other member (%s): stop etcd there, and run: elastic-etcd recover collect; when the cluster is running again, run elastic-etcd repair here", v.From)
	}
	return explainDataKept(p, "a repair needs a quorum of the other members: ", plan.withHint(hint))
}

// bootstrapReasons lists the reasons that do not apply to a host with data, because its cluster already exists.
var bootstrapReasons = []Reason{FoundersMissing, FoundersDiffer, FounderNotListed, FounderLostDisk}
