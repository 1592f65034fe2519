package generator

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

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
func (j generatorRun) writeDiskUnit() error {
	line, err := commandLine([]string{j.host.Binary, "apply", "--await-mounts", "--unit=" + j.unit})
	if err != nil {
		return err
	}
	content, err := serialize(j.source(), []*unit.UnitOption{
		unit.NewUnitOption("Unit", "Description", "Start "+j.unit+" once its disk is mounted"),
		unit.NewUnitOption("Unit", "PartOf", j.unit),
		unit.NewUnitOption("Unit", "StartLimitIntervalSec", "0"),
		unit.NewUnitOption("Service", "ExecStart", line),
		unit.NewUnitOption("Service", "Restart", "on-failure"),
		unit.NewUnitOption("Service", "RestartSec", RetryPause.String()),
	})
	if err == nil {
		_, err = Write(filepath.Join(j.outputDir, DiskUnit(j.unit)), content, 0o644)
	}
	return err
}

// StartOnceMounted retries the mounts that a unit requires until they are active, and then asks systemd to
// start the unit. It does nothing if no mount is missing, because the unit must then have failed for
// another reason.
func (m *Manager) StartOnceMounted(ctx context.Context, name string, logf func(format string, args ...any)) error {
	missing, err := m.missingMounts(ctx, name)
	if err != nil || len(missing) == 0 {
		return err
	}
	logf("%s needs a disk that is not mounted (%s), and starts once it is; elastic-etcd plan says how to go on without it", name, strings.Join(missing, ", "))
	for len(missing) > 0 {
		for _, mount := range missing {
			_, _ = m.conn.StartUnitContext(ctx, mount, "fail", nil) // systemd logs mount errors to the journal
		}
		sleep.For(ctx, RetryPause)
		if ctx.Err() != nil { // etcd's unit was stopped
			return nil
		}
		if missing, err = m.missingMounts(ctx, name); err != nil {
			return err
		}
	}
	if _, err := m.conn.StartUnitContext(ctx, name, "fail", nil); err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	return nil
}

// missingMounts returns the mount units that a unit requires, and that are not active.
func (m *Manager) missingMounts(ctx context.Context, name string) (missing []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	props, err := m.conn.GetUnitPropertiesContext(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("ask systemd about %s: %w", name, err)
	}
	required, _ := props["Requires"].([]string)
	required = slices.DeleteFunc(required, func(other string) bool { return !strings.HasSuffix(other, ".mount") })
	mounts, err := m.conn.ListUnitsByNamesContext(ctx, required)
	if err != nil {
		return nil, fmt.Errorf("ask systemd about mounts: %w", err)
	}
	for _, mount := range mounts {
		if mount.ActiveState != "active" {
			missing = append(missing, mount.Name)
		}
	}
	return missing, nil
}
