package joiner

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// DecideRepair returns the next plan of a host whose data is to be replaced. It is a pure function, like Decide. It
// only archives the data. The next start of etcd removes the former member and joins as a new one. The data is archived
// only if a dry run shows that this join would succeed. With Policy.StopsEtcd, it decides as if etcd had stopped.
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
	case !r.o.Disk.MayBeOf(r.p.OnlyMembers):
		return new(RefuseOtherMember(r.o.Disk))
	case r.namesOnlyOtherHosts():
		return refuse(RepairOtherHost, "nothing is changed: the cluster lists the member of --members at another address",
			"run the line on the host that it was printed for")
	case r.o.Disk.Running && r.p.StopsEtcd:
		return first(r.checkMayStop, r.afterStop().decide)
	case r.o.Disk.Running:
		return r.refuseRunning()
	case r.o.Disk.Unmounted != nil:
		return r.o.Disk.Unmounted.refusal()
	case r.o.Disk.State == DiskFresh:
		return r.alreadyArchived()
	case disputed != nil:
		return r.explainDataKept("", disputed)
	case r.o.Disk.whyNotArchiveToJoin() != "":
		return refuse(DataUnarchivable, fmt.Sprintf("the data in %q cannot be archived: %s", r.p.DataDir, r.o.Disk.whyNotArchiveToJoin()),
			advice.Of("%s, and then run: `elastic-etcd repair%s`", r.o.Disk.howToAllowArchive(), r.p.unitFlag()))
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
			end = *end.WithHint(advice.Of("if the cluster does not need this host, leave its etcd stopped; %s", end.Advice()))
		}
		return r.explainDataKept(afterRepair, &end)
	}

	return r.archiveForRepair(*c)
}

// IsHealthyVoter reports whether this host's etcd counts for the quorum, so that its stop needs the restart lock.
func (o Observation) IsHealthyVoter(p Policy) bool {
	s, _ := StatusOf(p, o)
	own := s.Own()
	return s.Quorum && own.ID != 0 && !own.Learner && s.IsHealthy(own) && CopiedData(p, o) == nil
}

// checkMayStop returns nil unless the others need this host's member for their quorum.
func (r repairing) checkMayStop() *Plan {
	s, _ := StatusOf(r.p, r.o)
	may, why := s.MayStop()
	switch {
	case may || !r.o.IsHealthyVoter(r.p):
		return nil
	case s.Voters < 3 && !s.Cluster.hasJoinInProgress(r.p) && s.Voters == len(s.Cluster.Members):
		return refuse(HoldRefused, "nothing is changed, because a repair needs a quorum of the other members: "+why,
			advice.Of("to see what this host needs instead, run: `elastic-etcd doctor`"))
	}
	return wait(QuorumAtRisk, "nothing is changed, because this host's etcd must not stop: "+why, s.stopHint())
}

// afterStop returns the input of the same decision once this host's etcd has been down for --dead-after.
func (r repairing) afterStop() repairing {
	if !r.o.Disk.Running {
		return r
	}

	s, _ := StatusOf(r.p, r.o)
	own, isCopy := s.Own(), CopiedData(r.p, r.o) != nil
	r.o.Disk.Running = false
	if !s.Quorum || own.ID == 0 || isCopy {
		return r
	}

	c := s.Cluster.withStopped(r.p, own)
	c.Witnesses = filter.Drop(c.Witnesses, func(w Witness) bool { return w.Member == own.ID })
	r.o.Clusters, r.o.Views = []Cluster{c}, nil
	r.o.Elapsed = max(r.o.Elapsed, r.p.DeadAfter+resumeGrace)
	return r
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
// nil if the repair neither archives data nor starts etcd.
func RepairSteps(p Policy, o Observation) []Plan {
	p.Consents = true
	plan := DecideRepair(p, o)
	if plan.Reason == RepairDone && p.StopsEtcd { // there is nothing to archive
		o.Disk.KeptOff = nil
		return Predict(p, o)
	}
	if plan.Step != StepArchive {
		return nil
	}
	if o.Disk.Running {
		plan.Text = "stopping etcd; " + plan.Text
		plan.summarized("stopping etcd, and archiving the data in " + strconv.Quote(p.DataDir))
	}
	return append([]Plan{plan}, repairing{p, o}.afterStop().predictRejoin()...)
}

// predictRejoin predicts the steps of the first start after the repair.
func (r repairing) predictRejoin() []Plan {
	r.o.Disk = r.o.Disk.archivedAs(r.o.Discovery.Token)
	r.o.Disk.Record.Repair = &RepairRecord{}
	return Predict(r.p, r.o)
}

// archivedAs returns the state of the disk after its data was archived. The spent record shows that etcd has run
// here, so this host never bootstraps again.
func (d Disk) archivedAs(token string) Disk {
	return Disk{State: DiskFresh, ReadOnly: d.ReadOnly, Archives: d.Archives, Record: &BootstrapRecord{Token: token, MemberID: d.MemberID, Spent: true}}
}

// IsRepair reports whether a plan archives data for a repair, which the bootstrap record then has to say.
func (p Plan) IsRepair() bool {
	return p.Step == StepArchive && (p.Reason == Repair || p.Reason == SelfRepair)
}

// archiveForRepair archives the data if the operator has confirmed it.
func (r repairing) archiveForRepair(c Cluster) *Plan {
	text := fmt.Sprintf("%s; cluster %s has a quorum without this host (%s)", r.describeData(), c.ID, c.Witnesses)
	if !r.p.Consents {
		return refuse(RepairUnasked, text+": nothing is changed without --yes",
			advice.Of("to archive the data and join as a new member, run: %s", r.p.RepairLine(r.o.Disk.MemberID))).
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
	if r.p.StopsEtcd && !r.p.Consents {
		return refuse(RepairUnasked,
			fmt.Sprintf("the data directory %q has no member data: nothing is changed without --yes", r.p.DataDir),
			advice.Of("to start etcd, and join as a new member, run: %s", r.p.RepairLine()))
	}

	plan := finish(RepairDone, fmt.Sprintf("the data directory %q has no member data", r.p.DataDir))
	if len(r.o.Disk.Archives) > 0 {
		plan.Text += ", and " + r.o.Disk.archivesText()
	}
	start := advice.Of("start etcd with elastic-etcd%s", r.p.systemctlHint("start"))
	plan.Text += "; to join as a new member, " + start.String()
	return plan.summarized(fmt.Sprintf("The data directory %q is ready for a new member.", r.p.DataDir)).
		followedBy(advice.Of("To join, %s", start))
}

// ObstacleToRejoin returns what the start after a repair would wait for or refuse. o shows the host without its data.
func ObstacleToRejoin(p Policy, o Observation) (Plan, bool) {
	o.Disk.KeptOff = nil
	end := last(Predict(p, o))
	isPassing := end.Step == StepEmit || end.Step == StepWatch || end.Reason == JoinInFlight
	end.Text = "etcd is starting, but this host cannot join yet: " + end.Text
	return end, !isPassing
}

// Rejoined returns the last plan of a repair, and whether this host's new member is a healthy voter.
func Rejoined(p Policy, o Observation) (Plan, bool) {
	s, _ := StatusOf(p, o)
	text := fmt.Sprintf("this host has joined cluster %s as member %s, which votes", s.Cluster.ID, s.Self)
	plan := finish(RepairDone, text).summarized("This host has joined as a new member, which votes.")
	plan.Cluster = s.Cluster.ID
	return *plan, o.Disk.Running && s.Data == OwnMember && o.IsHealthyVoter(p)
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
var bootstrapReasons = []Reason{InitialMembersMissing, InitialMembersDiffer, InitialMemberNotListed, InitialMemberLostDisk}
