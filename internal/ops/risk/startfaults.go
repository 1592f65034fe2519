package risk

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// StartFaults are the causes for which a start of this host's etcd would fail again.
type StartFaults struct {
	Unmounted *joiner.Unmounted
	FullDisk  string // see render.HostSetup
	IsDamaged bool
	Mistakes  []Mistake
	// LastError is what etcd or systemd has logged, if no other cause is known.
	LastError string

	isSoleMember bool
	restore      advice.Advice // for damaged data, if there is no quorum
}

// Mistake is an error in a file.
type Mistake struct {
	Place string // FILE or FILE:LINE
	Text  advice.Advice
}

// StartFaults returns none while etcd runs, because the data of an etcd that is creating its files looks damaged for a moment.
func (own OwnHost) StartFaults(ctx context.Context, o joiner.Observation, hasQuorum bool, mistakes []Mistake) StartFaults {
	if own.settings.Policy.DataDir == "" || o.Disk.Running {
		return StartFaults{Unmounted: o.Disk.Unmounted}
	}

	faults := StartFaults{
		Unmounted: o.Disk.Unmounted, FullDisk: DescribeHost(own.settings, o).FullDisk, Mistakes: mistakes,
		IsDamaged: o.Disk.State == joiner.DiskDamaged, isSoleMember: own.isSoleMember(o),
	}
	if faults.IsDamaged && !hasQuorum {
		faults.restore = own.restoreOverDamage(ctx)
	}
	return faults
}

// WithLastError adds the error of the last start, unless another cause explains it.
func (s StartFaults) WithLastError(d joiner.Disk, text string) StartFaults {
	if d.State == joiner.DiskData && !d.Running && !d.Removed && !s.keepsDown() {
		s.LastError = text
	}
	return s
}

func (s StartFaults) lacksData() bool { return s.Unmounted != nil || s.IsDamaged }

func (s StartFaults) keepsDown() bool {
	return s.lacksData() || s.FullDisk != "" || len(s.Mistakes) > 0 || s.LastError != ""
}

// symptoms returns the codes of the risks that would only repeat a fault.
func (s StartFaults) symptoms() (codes []Code) {
	if s.keepsDown() {
		codes = append(codes, CannotStart, CannotRejoin)
	}
	if s.FullDisk != "" {
		codes = append(codes, DiskNearlyFull)
	}
	return codes
}

// isMistake reports whether a setting is the only known cause.
func (s StartFaults) isMistake() bool {
	return len(s.Mistakes) > 0 && !s.lacksData() && s.FullDisk == ""
}

// describe returns the causes, and the steps that are the same with and without a quorum. It names only the first
// mistake, and leaves the others to check-config, because the screen must fit a terminal.
func (s StartFaults) describe() (cause string, steps []advice.Advice) {
	if u := s.Unmounted; u != nil { // the other faults would be those of the directory under the mount point
		mount := advice.Of("mount the disk at %s, and add it to /etc/fstab. To find it, run: `lsblk -f`", u.Point)
		if u.HasUnit {
			mount = advice.Of("check that the disk is attached, and mount it: `mount %s`", u.Point)
		}
		return fmt.Sprintf("This host's etcd cannot start: its disk at %s is not mounted.", u.Point), []advice.Advice{mount}
	}

	var causes []string
	if s.FullDisk != "" {
		causes = append(causes, "The disk with this host's data is full, so its etcd cannot run.")
		steps = append(steps, advice.FreeDiskSpace(s.FullDisk))
	}
	if s.IsDamaged {
		causes = append(causes, "The data of this host's etcd is damaged, so it cannot start.")
	}
	if s.isMistake() {
		causes = append(causes, "A setting of this host is wrong, so its etcd cannot start.")
		steps = append(steps, advice.Of("edit %s: %s", s.Mistakes[0].Place, s.Mistakes[0].Text))
	}
	if s.LastError != "" {
		causes = append(causes, "The last start of this host's etcd has failed: "+s.LastError)
		steps = append(steps, advice.Of("remove that cause."))
	}
	return strings.Join(causes, " "), steps
}

// reloadConfig reloads first, because check-config takes the line of a hook from systemd.
const reloadConfig advice.Shell = "systemctl daemon-reload && elastic-etcd check-config"

// ownFaults describes why this host's member is down beside a quorum, or is nil.
func (f Facts) ownFaults(verdict string) *advice.Form {
	faults := f.Faults
	faults.Unmounted = cmp.Or(faults.Unmounted, f.Status.Unmounted)
	faults.IsDamaged = f.Disk.State == joiner.DiskDamaged
	cause, steps := faults.describe()
	if f.hasLostData() {
		cause = strings.TrimSpace(noData + " " + cause)
	}

	switch {
	case f.hasLostData() && !faults.keepsDown():
		steps = append(steps, f.Disk.StepsBeforeJoin()...)
		steps = append(steps, f.startAgain("start etcd, which gets the data from the others"),
			advice.Of("if that start waits or fails, see why: `elastic-etcd plan`"))
	case !faults.keepsDown():
		return nil
	case faults.Unmounted != nil:
		steps = append(steps, f.startAgain("start etcd, unless it has started by itself"),
			advice.Of("only if the disk is lost, mount a new and empty one there. etcd then joins as a new member."))
	case faults.IsDamaged && f.Outlook.SelfRepair.Repairs:
		steps = append(steps, f.startToRepair())
	case faults.IsDamaged:
		cause = strings.TrimSpace(cause + " " + f.whyNoSelfRepair())
		steps = append(steps, f.Disk.StepsBeforeJoin()...)
		steps = append(steps, advice.Of("archive the damaged data, and get a copy from the others. That deletes nothing: %s",
			repairLine(f.Unit, cmp.Or(f.Status.Self, f.Disk.MemberID))))
	case faults.isMistake():
		steps = append(steps, advice.Of("check the configuration, and start etcd: `%s && systemctl restart %s`", reloadConfig, f.Unit))
	default:
		steps = append(steps, f.startAgain("start etcd"))
	}
	return &advice.Form{Verdict: verdict, Cause: cause, Steps: steps}
}

func (f Facts) startToRepair() advice.Advice {
	return f.startAgain("start etcd, which archives this data, and gets a copy from the others")
}

// whyNoSelfRepair returns a sentence, or "".
func (f Facts) whyNoSelfRepair() string {
	if why := f.Outlook.SelfRepair.Text; why != "" {
		return format.Capitalize(why) + "."
	}
	return ""
}

const noData = "This host has no data."

// hasLostData reports whether the cluster lists a member of this host that has run, although its data directory is empty.
func (f Facts) hasLostData() bool {
	own, d := f.Status.Own(), f.Disk
	isEmpty := d.State == joiner.DiskFresh && d.Unmounted == nil && !d.Running
	return isEmpty && own.Started() && own.Health.Reached == ""
}

func (f Facts) startAgain(text string, options ...string) advice.Advice {
	if f.Unit == "" {
		return advice.Of("%s.", text)
	}
	return advice.Of("%s: `systemctl start %s`", text, advice.Args(append(options, f.Unit)...))
}

// withOwnFaults puts the causes and the steps of this host's faults before those of an outage, which then start etcd.
func (f Facts) withOwnFaults(outage Risk) Risk {
	faults := f.Faults
	if !faults.keepsDown() || (!faults.lacksData() && f.Disk.State != joiner.DiskData) {
		return outage
	}

	if faults.lacksData() {
		outage = troubleOf(NoQuorum, Now, f.unusableDataForm())
	}
	if faults.isSoleMember {
		outage.Verdict, outage.Effect, outage.Cause = "The cluster's only member is down", "It serves no clients.", nil
	}

	cause, steps := faults.describe()
	if faults.isMistake() {
		steps = append(steps, advice.Of("load the configuration, and check it: `%s`", reloadConfig))
	}
	if !faults.isSoleMember && !faults.lacksData() {
		steps = append(steps, advice.Of("if etcd is down on other hosts, see there whether the cause is the same: "+
			"`elastic-etcd status`").On(advice.OtherHosts))
	}

	outage.Cause = advice.Join(" ", advice.Text(cause), outage.Cause)
	outage.Remedy = append(remedyOf(steps...), outage.Remedy...)
	outage.Text, outage.Hides = outage.Brief(), faults.symptoms()
	return outage
}

// unusableDataForm has the steps for data that is damaged, or on a disk that is not mounted. They do not include the
// command repair, because that needs a quorum.
func (f Facts) unusableDataForm() advice.Form {
	form := advice.Form{
		Verdict: "This host's etcd is down, and no quorum answers",
		Effect:  "Unless only this host is cut off, the cluster accepts no writes.",
	}

	switch {
	case f.Faults.Unmounted != nil:
		form.Steps = []advice.Advice{
			f.startAgain("start etcd, unless it has started by itself", "--no-block"),
			advice.Of("if there is still no quorum, see why: `elastic-etcd status`"),
			advice.Of("only if the disk is lost, mount a new and empty one there, and see how to get the data back: " +
				"`elastic-etcd status`"),
		}
	case f.Faults.isSoleMember:
		form.Steps = []advice.Advice{f.Faults.restore}
	default:
		form.Steps = []advice.Advice{
			advice.Of("start the other hosts, and check etcd there. " +
				"Once they have a quorum, see how this host gets the data from them: `elastic-etcd status`"),
			advice.Of("only if too few have their data for a quorum, recover the cluster on one that has it: " +
				"`elastic-etcd recover --help`").If(advice.HostsLost),
			advice.Of("only if no host has intact data, %s", f.Faults.restore),
		}
	}
	return form
}

// isSoleMember reports whether this host is the cluster's only member. Only then is a restore advised without a
// condition. It relies on the host's record of the members, because damaged data may not list them, and the configured
// size is outdated after resize.
func (own OwnHost) isSoleMember(o joiner.Observation) bool {
	isRecorded := len(own.peers.Members) == 1 && !own.peers.HasRoom
	return isRecorded && len(o.Disk.Members) <= 1 && len(o.Views) == 0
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
