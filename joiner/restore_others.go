package joiner

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// DecideRepairForRestore returns the plan of a host that gives up its data because another host restores a snapshot. It
// is a pure function, and needs no answer from any other host. StepArchive also applies to a host without data, which
// still has to record that it must not bootstrap.
//
// Data of the cluster keep stays, so a line that restore has printed does no harm once the host has joined.
func DecideRepairForRestore(p Policy, d Disk, keep ID) Plan {
	switch {
	case d.Unmounted != nil:
		return *d.Unmounted.refusal()
	case d.State == DiskFresh && d.Moved != nil:
		return *d.Moved.refusal(p)
	case keep != 0 && d.ClusterID == keep:
		return *finish(RepairDone, fmt.Sprintf("the data in %q is kept, because it belongs to cluster %s", p.DataDir, keep))
	case d.NoArchive != "":
		return *refuse(DataUnarchivable, fmt.Sprintf("the data in %q cannot be archived: %s", p.DataDir, d.NoArchive),
			"move older archives (*.removed-*) or other files elsewhere, then run this command again")
	case !p.Consents:
		text := fmt.Sprintf("this would stop etcd, and archive any data in %q, which may be newer than the snapshot", p.DataDir)
		return *refuse(RepairUnasked, text+": nothing is changed without --yes",
			advice.Of("to prepare this host for the restore, run: %s", p.RepairForRestore(keep)))
	case d.Running:
		return *refuse(RepairRunning, fmt.Sprintf("etcd is running on the data directory %q: its data is not archived", p.DataDir),
			advice.Of("stop etcd, then run this command again%s", p.systemctlHint("stop")))
	}

	return Plan{Step: StepArchive, Reason: Repair, RecordRun: true, Text: fmt.Sprintf("archiving any data in %q", p.DataDir)}
}

// RefusedKeep returns the refusal for a --keep that cannot be right. restore prints that flag only after it has made sure
// that the former cluster has no quorum. So data whose cluster has one is most likely that of the restored cluster, and the ID
// is mistyped.
func RefusedKeep(o Observation, keep ID) (Plan, bool) {
	c, hasQuorum := o.cluster(o.Disk.ClusterID)
	if !hasQuorum || c.ID == keep {
		return Plan{}, false
	}
	return *refuse(DataForeign,
		fmt.Sprintf("nothing is changed: this host is a member of cluster %s, which has a quorum, and --keep names %s", c.ID, keep),
		"compare the ID with the line that restore has printed; if it is right, the former cluster still runs: leave out --keep"), true
}

// RepairedForRestore returns the last plan of a host that has carried out the StepArchive of DecideRepairForRestore.
func RepairedForRestore(p Policy, d Disk) Plan {
	text := fmt.Sprintf("this host waits for the restored cluster, and bootstraps none: %q has no member data", p.DataDir)
	if len(d.Archives) > 0 {
		text += ", and " + d.archivesText()
	}
	return *finish(RepairDone, text)
}

// RepairForRestore returns the command that stops etcd and archives its data, unless that belongs to the cluster keep.
func (p Policy) RepairForRestore(keep ID) advice.Advice {
	var except advice.Shell
	if keep != 0 {
		except = advice.Shell(" --keep=" + keep.String())
	}
	return advice.Of("`elastic-etcd repair --for-restore --yes%s%s`", except, p.unitFlag())
}

// unitFlag names an unusual unit, or one of several, because a command without it could act on another etcd.
func (p Policy) unitFlag() advice.Shell {
	if p.unitName() == "etcd" && !p.NeedsUnitFlag {
		return ""
	}
	return " " + advice.Args("--unit="+p.unitName())
}

// archiveToJoin advises a host to give up its data for a restored cluster.
func (p Policy) archiveToJoin(restored ID) advice.Advice {
	if p.Unit == "" { // nothing records the settings of such a host
		return advice.Of("stop etcd, and archive the data, with the settings of its start: %s", p.RepairForRestore(restored))
	}
	return advice.Of("archive the data: %s", p.RepairForRestore(restored))
}
