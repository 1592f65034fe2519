package joiner

import (
	"slices"
	"strconv"
	"strings"
)

// Decide returns the next plan. It is a pure function: the same policy and observation
// give the same plan. The constants of [Reason] list the rules by topic, not in the order of evaluation.
func Decide(p Policy, o Observation) Plan {
	return *explain(decide(p, o), o.withWitnesses, o.explainMissingLock, o.Disk.nameArchives, o.shortenFailure)
}

// decide selects the situation of this host by the state of its disk.
func decide(p Policy, o Observation) *Plan {
	switch {
	case o.Disk.Running:
		return resumingOf(p, o).decideWhileRunning()
	case o.Disk.Unmounted != nil:
		return o.Disk.Unmounted.refusal()
	case o.Disk.KeptOff.HasLeft():
		return o.Disk.refuseAfterLeave(p)
	case o.EtcdLacks != nil:
		return wait(VersionUnknown, o.EtcdLacks.Text, o.EtcdLacks.Hint)
	case o.hasLeft(p):
		return departed{p, o}.decide()
	case o.Disk.LongerLog != nil:
		return o.Disk.LongerLog.refusal(p)
	case o.Disk.State == DiskDamaged:
		return resumingOf(p, o).repairSelfOr(o.Disk.refuseDamagedData(p))
	case o.Disk.State == DiskData:
		return resumingOf(p, o).decide()
	case o.Disk.Moved != nil:
		return o.Disk.Moved.refusal(p)
	}

	return searching{p, o}.decide()
}

// searching holds the input of a host that has to find its cluster through its sources of members.
type searching struct {
	p Policy
	o Observation
}

// decide decides for a host without data.
func (s searching) decide() *Plan {
	return first(
		s.checkSuccessorHasNoRival,
		s.joinCluster,
		s.o.awaitAgreement,
		s.handleForeignCluster,
		s.bootstrapOrWait,
	)
}

func (s searching) joinCluster() *Plan {
	switch c, several := s.o.clusterToJoin(); {
	case several:
		return s.refuseAmbiguousClusters()
	case c != nil:
		return joining{inCluster{s.p.withRepairedMember(s.o, *c), s.o, *c}}.decide()
	}
	return nil
}

func (s searching) bootstrapOrWait() *Plan {
	return explain(s.decideWithoutQuorum(), s.joinAsSecondVoter, s.explainUnformed, s.explainDenial)
}

// first returns the plan of the first rule that applies, or nil. A rule returns nil if
// it does not apply.
func first(rules ...func() *Plan) *Plan {
	for _, rule := range rules {
		if plan := rule(); plan != nil {
			return plan
		}
	}
	return nil
}

// explain passes a plan through explanations, in their order. Each returns the plan that it receives, possibly with more
// detail, or one that fits the facts better.
func explain(plan *Plan, explanations ...func(*Plan) *Plan) *Plan {
	for _, explanation := range explanations {
		plan = explanation(plan)
	}
	return plan
}

// nameArchives adds the paths of archived data to a plan that needs an operator. An
// archive may be the only copy left.
func (d Disk) nameArchives(plan *Plan) *Plan {
	if len(d.Archives) > 0 && slices.Contains(reasonsMentioningArchives, plan.Reason) {
		plan.Text += "; " + d.archivesText()
	}
	return plan
}

// reasonsMentioningArchives lists the reasons that concern damaged, lost or unusable data.
var reasonsMentioningArchives = []Reason{
	DataDamaged, DataForeign, DataElsewhere, DataUnarchivable, DataStale,
	FormerSelfKept, OwnURLsInUse, InitialMemberLostDisk, InitialMemberHasPast, ClusterNoQuorum, ClusterUnreachable,
}

func (d Disk) archivesText() string {
	paths := mapped(d.Archives, strconv.Quote)
	if len(paths) == 1 {
		return "an archive of this host's data is in " + paths[0]
	}
	return "archives of this host's data are in " + strings.Join(paths, ", ")
}

// inCluster holds the input that all situations in a cluster with a quorum share.
type inCluster struct {
	p Policy
	o Observation
	c Cluster
}
