package risk

import (
	"context"
	"errors"

	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// AddStartFaults explains why this host's etcd cannot start, at the beginning of an error about a missing quorum. It
// changes the error in place, and only its Form, which is the layout for a terminal. The plain text that a pipe gets
// stays the same.
func (own OwnHost) AddStartFaults(ctx context.Context, err error, o joiner.Observation, mistakes []render.Mistake) {
	faults := render.StartFaults{
		Unmounted: o.Disk.Unmounted,
		FullDisk:  DescribeHost(own.settings, o).FullDisk,
		IsDamaged: o.Disk.State == joiner.DiskDamaged,
		Member:    o.Disk.MemberID,
		Mistakes:  mistakes,
	}

	failed, isClassified := errors.AsType[*exit.Error](err)
	isUnfinished := len(OfJob(own.Job, ""))+len(OfRecovery(o.Disk)) > 0 // its command must run first
	isAboutThisHost := own.settings.Policy.DataDir != ""
	if !isClassified || !isAboutThisHost || isUnfinished || o.Disk.Running || !faults.Any() {
		return
	}

	var form advice.Form
	switch {
	case faults.LacksData():
		form = own.unusableDataForm(ctx, o)
	case failed.Form != nil && o.Disk.State == joiner.DiskData:
		form = *failed.Form
	default: // the error is about something else than an outage
		return
	}

	isSole := own.isSoleMember(o)
	if isSole {
		form.Verdict, form.Effect, form.Cause = "The cluster's only member is down", "It serves no clients.", ""
	}
	failed.Form = new(faults.Before(form, !isSole))
}

// isSoleMember reports whether this host is the cluster's only member. Only then is a restore advised without a
// condition. It relies on the host's record of the members, because damaged data may not list them, and the configured
// size is outdated after resize.
func (own OwnHost) isSoleMember(o joiner.Observation) bool {
	isRecorded := len(own.peers.Members) == 1 && !own.peers.HasRoom
	return isRecorded && len(o.Disk.Members) <= 1 && len(o.Views) == 0
}

// unusableDataForm has the steps for data that is damaged, or on a disk that is not mounted. They do not include the
// command repair, because that needs a quorum.
func (own OwnHost) unusableDataForm(ctx context.Context, o joiner.Observation) advice.Form {
	form := advice.Form{
		Verdict: "This host's etcd is down, and no quorum answers",
		Effect:  "Unless only this host is cut off, the cluster accepts no writes.",
	}

	switch {
	case o.Disk.Unmounted != nil:
		start := advice.Of("start etcd.")
		if unit := own.settings.Policy.Unit; unit != "" {
			start = advice.Of("start etcd, unless it has started by itself: `systemctl start --no-block %s`", unit)
		}
		form.Steps = []advice.Advice{start, advice.Of("if there is still no quorum, see why: `elastic-etcd status`"),
			advice.Of("only if the disk is lost, mount a new and empty one there, and see how to get the data back: " +
				"`elastic-etcd status`")}
	case own.isSoleMember(o):
		form.Steps = []advice.Advice{own.restoreOverDamage(ctx)}
	default:
		form.Steps = []advice.Advice{
			advice.Of("start the other hosts, and check etcd there. " +
				"Once they have a quorum, see how this host gets the data from them: `elastic-etcd status`"),
			advice.Of("only if too few have their data for a quorum, recover the cluster on one that has it: " +
				"`elastic-etcd recover --help`").If(advice.HostsLost),
			advice.Of("only if no host has intact data, %s", own.restoreOverDamage(ctx)),
		}
	}
	return form
}

func (own OwnHost) restoreOverDamage(ctx context.Context) advice.Advice {
	p := own.settings.Policy
	if p.Unit == "" || p.Group {
		return advice.Of("see how to restore the backup: `elastic-etcd restore --help`").If(advice.DataLost)
	}

	own = own.withSnapshots()
	if !own.shared.isUnclear {
		own.latest = snapshots.FindLatest(ctx, own.settings, own.shared.timeline)
	}
	return own.restoreStep(own.placeOfSnapshots(), p.Unit)
}
