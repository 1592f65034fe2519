package generator

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// If a mount that a unit requires fails, systemd cancels the start of the unit, and does not retry it:
// neither because of Restart=, nor when the disk appears. systemd does start the unit's OnFailure= unit,
// so the generator sets OnFailure= to a unit that waits for the disk and then starts etcd. Using Wants= in place of
// RequiresMountsFor= would not help, because StateDirectory= and WorkingDirectory= also require their
// mounts.

// DiskUnit returns the name of the unit that waits for the disks of etcd's unit.
func DiskUnit(etcd string) string { return BesideName("elastic-etcd-disk", etcd) }

// writeDiskUnit writes the unit that DiskUnit names. It is PartOf= etcd's unit, so that systemctl stop
// also ends the wait.
func (r generatorRun) writeDiskUnit() error {
	line, err := commandLine([]string{r.host.Binary, "apply", "--await-mounts", "--unit=" + r.unit})
	if err != nil {
		return err
	}

	content, err := serialize(r.source(), []*unit.UnitOption{
		unit.NewUnitOption("Unit", "Description", "Start "+r.unit+" once its disk is mounted"),
		unit.NewUnitOption("Unit", "PartOf", r.unit),
		unit.NewUnitOption("Unit", "StartLimitIntervalSec", "0"),
		unit.NewUnitOption("Service", "ExecStart", line),
		unit.NewUnitOption("Service", "Restart", "on-failure"),
		unit.NewUnitOption("Service", "RestartSec", RetryPause.String()),
	})
	if err == nil {
		_, err = Write(filepath.Join(r.outputDir, DiskUnit(r.unit)), content, 0o644)
	}

	return err
}

// StartOnceMounted repeats a start of a unit that systemd has canceled because of a mount. It retries the mounts that the
// unit requires until they are active, and returns once the start has begun. It does nothing if the unit has failed for
// another reason.
func (m *Manager) StartOnceMounted(ctx context.Context, name string, logf func(format string, args ...any)) error {
	var logged, requested bool
	for ctx.Err() == nil { // it ends if etcd's unit is stopped
		facts, err := m.readDiskFacts(ctx, name)
		if err != nil {
			return err
		}
		switch facts.next(requested) {
		case diskDone:
			return nil
		case diskAwaitJob:
			sleep.For(ctx, time.Second)
		case diskMount:
			if !logged {
				logf("%s needs a disk that is not mounted (%s), and starts once it is; elastic-etcd plan says how to go on without it",
					name, strings.Join(facts.missing, ", "))
			}
			logged = true
			requested = false
			for _, mount := range facts.missing {
				_, _ = m.conn.StartUnitContext(ctx, mount, "fail", nil) // systemd logs mount errors to the journal
			}
			sleep.For(ctx, RetryPause)
		case diskStart:
			if _, err := m.conn.StartUnitContext(ctx, name, "fail", nil); err != nil {
				return fmt.Errorf("start %s: %w", name, err)
			}
			requested = true
		}
	}

	return nil
}

// diskFacts is what the disk unit knows about etcd's unit and its mounts.
type diskFacts struct {
	etcd, own unitTimes // own is the disk unit
	missing   []string  // the required mount units that are not active
	mounted   uint64    // when the last of the others became active
}

// unitTimes is the state of a unit, with times in microseconds since the boot.
type unitTimes struct {
	active, sub        string
	queued             bool
	started, up, ended uint64 // when it last left the inactive state, became active, and became inactive or failed
}

// diskStep is what the disk unit does next: exit, wait for a job of etcd's unit, retry the mounts, or start etcd.
type diskStep int

const (
	diskDone diskStep = iota
	diskAwaitJob
	diskMount
	diskStart
)

// next decides what the disk unit does. The parameter requested reports that it has asked for a start of etcd since a
// mount was last missing.
func (f diskFacts) next(requested bool) diskStep {
	// From systemd 254, a canceled automatic restart leaves the unit in the state auto-restart-queued.
	isDown := f.etcd.active == "inactive" || f.etcd.active == "failed" || f.etcd.sub == "auto-restart-queued"
	switch {
	case !isDown:
		return diskDone
	case f.etcd.queued: // if this job is canceled too, OnFailure= has no effect while the disk unit runs
		return diskAwaitJob
	case f.isForFailure():
		return diskDone
	case len(f.missing) > 0:
		return diskMount
	case f.mounted > f.etcd.ended && !requested: // the disk may have appeared even before the disk unit ran
		return diskStart
	}

	return diskDone
}

// onFailureDelay is how long systemd may take to start the OnFailure= unit of a unit that has failed, in microseconds.
const onFailureDelay = uint64(time.Second / time.Microsecond)

// isForFailure reports whether the disk unit runs because etcd's unit has failed, as after a refusal or after a stop
// that timed out. A canceled start does not change the state of a unit, so it may also have been failed for a long time.
func (f diskFacts) isForFailure() bool {
	hasRunSince := f.own.ended > f.etcd.ended
	return f.etcd.active == "failed" && !hasRunSince && f.own.started < f.etcd.ended+onFailureDelay
}

func (m *Manager) readDiskFacts(ctx context.Context, name string) (f diskFacts, err error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	var required []string
	if f.etcd, required, err = m.readUnitTimes(ctx, name); err != nil {
		return f, err
	}

	if f.own, _, err = m.readUnitTimes(ctx, cmp.Or(OwnUnit(), DiskUnit(name))); err != nil {
		return f, err
	}

	if slices.Contains(required, oneshotUnit) { // it may require a mount that etcd's unit does not name
		_, more, err := m.readUnitTimes(ctx, oneshotUnit)
		if err != nil {
			return f, err
		}
		required = slices.Compact(slices.Sorted(slices.Values(slices.Concat(required, more))))
	}

	for _, other := range slices.DeleteFunc(required, func(other string) bool { return !strings.HasSuffix(other, ".mount") }) {
		switch mount, _, err := m.readUnitTimes(ctx, other); {
		case err != nil:
			return f, err
		case mount.active == "active":
			f.mounted = max(f.mounted, mount.up)
		default:
			f.missing = append(f.missing, other)
		}
	}

	return f, nil
}

// readUnitTimes returns the state of a unit, and the units without which it cannot start.
func (m *Manager) readUnitTimes(ctx context.Context, name string) (u unitTimes, required []string, err error) {
	props, err := m.conn.GetUnitPropertiesContext(ctx, name)
	if err != nil {
		return u, nil, fmt.Errorf("ask systemd about %s: %w", name, err)
	}

	u.active, _ = props["ActiveState"].(string)
	u.sub, _ = props["SubState"].(string)
	job, _ := props["Job"].([]any)
	id, _ := first(job).(uint32)
	u.queued = id != 0
	u.started, _ = props["InactiveExitTimestampMonotonic"].(uint64)
	u.up, _ = props["ActiveEnterTimestampMonotonic"].(uint64)
	u.ended, _ = props["InactiveEnterTimestampMonotonic"].(uint64)
	requires, _ := props["Requires"].([]string)
	boundTo, _ := props["BindsTo"].([]string)
	return u, slices.Concat(requires, boundTo), nil
}
