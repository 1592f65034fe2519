package joiner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Decide returns the next plan. It is a pure function: the same policy and observation
// give the same plan. docs/decision-table.md lists the rules by topic, not in the order
// of evaluation.
func Decide(p Policy, o Observation) Plan {
	return o.nameArchives(o.explainMissingLock(o.withWitnesses(*decide(p, o))))
}

func decide(p Policy, o Observation) *Plan {
	switch {
	case o.Disk.Running:
		return first(
			func() *Plan { return o.checkNotPackageData(p) }, // the next start would be refused
			func() *Plan { return checkDataNotInUse(p) },
			func() *Plan {
				return resume(p, o, ResumeRunning, "etcd is already running on the data directory: nothing is changed")
			})
	case o.Disk.Unmounted != nil:
		return o.Disk.Unmounted.refusal()
	case o.EtcdLacks != nil:
		return wait(VersionUnknown, o.EtcdLacks.Text, o.EtcdLacks.Hint)
	case o.hasLeft(p):
		return o.decideAfterDeparture(p)
	case o.Disk.State == DiskDamaged:
		return o.refuseDamagedData(p)
	case o.Disk.State == DiskData:
		return o.forbidChangesIfDamaged(p, o.refuseIfStartCrashes(p, decideWithData(p, o)))
	case o.Disk.Moved != nil:
		return o.Disk.Moved.refusal(p)
	}
	if plan := o.checkSuccessorHasNoRival(p); plan != nil {
		return plan
	}
	switch c, several := o.clusterToJoin(); {
	case several:
		return refuseAmbiguousClusters(o)
	case c != nil:
		return joining{p, o, *c}.decide()
	}
	if d, found := o.relevantDispute(); found {
		return waitForListsToAgree(d)
	}
	if plan := o.handleForeignCluster(p); plan != nil {
		return plan
	}
	return explainDenial(p, o, o.explainUnformed(p, o.joinAsSecondVoter(p, decideWithoutQuorum(p, o))))
}

// checkDataNotInUse refuses to start a second etcd on the data directory. That etcd would block on the file lock of the
// first one, without logging anything, until systemd kills it.
func checkDataNotInUse(p Policy) *Plan {
	if !p.StartsEtcd {
		return nil
	}
	return refuseForNow(DataInUse, fmt.Sprintf("another etcd is running on the data directory %q, so the etcd of this unit would block on its lock", p.DataDir),
		"stop the other etcd; to find its process, run: fuser -v "+shellQuote(strings.TrimRight(p.DataDir, "/")+"/member/snap/db"))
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

// nameArchives adds the paths of archived data to a plan that needs an operator. An
// archive may be the only copy left.
func (o Observation) nameArchives(plan Plan) Plan {
	if len(o.Disk.Archives) > 0 && slices.Contains(reasonsMentioningArchives, plan.Reason) {
		plan.Text += "; " + o.Disk.archivesText()
	}
	return plan
}

// reasonsMentioningArchives lists the reasons that concern damaged, lost or unusable data.
var reasonsMentioningArchives = []Reason{
	DataDamaged, DataForeign, DataElsewhere, DataUnarchivable, DataStale,
	FormerSelfKept, OwnURLsInUse, FounderLostDisk, ClusterNoQuorum, ClusterUnreachable,
}

func (d Disk) archivesText() string {
	paths := mapped(d.Archives, strconv.Quote)
	if len(paths) == 1 {
		return "an archive of this host's data is in " + paths[0]
	}
	return "archives of this host's data are in " + strings.Join(paths, ", ")
}
