package generator

import (
	"path/filepath"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"
)

// RestoreUnit returns the name of the unit that lets an operator restore a snapshot on this host without a login.
func RestoreUnit(etcd string) string { return BesideName("elastic-etcd-restore", etcd) }

// RestoreStoppedFile returns the file that exists while RestoreUnit keeps etcd's unit stopped.
func RestoreStoppedFile(etcd string) string {
	return filepath.Join("/run", RestoreUnit(etcd), "etcd-stopped")
}

// restoreName is the drop-in that pulls in RestoreUnit.
const restoreName = "10-elastic-etcd-restore.conf"

// writeRestoreUnit makes RestoreUnit start with etcd on a host of a group whose token is in a bucket. The unit is not
// ordered against etcd's, and not part of it, because it works while that start waits, and stops it for a restore. If it
// is killed then, ExecStopPost= starts etcd's unit again.
func (r generatorRun) writeRestoreUnit() error {
	if !inGroup(r.setting) || !strings.HasPrefix(strings.ToLower(r.setting("discovery")), "s3://") {
		return nil
	}

	name := RestoreUnit(r.unit)
	start, err := commandLine([]string{r.host.Binary, "restore", "--offer", "--unit=" + r.unit})
	if err != nil {
		return err
	}

	resume, err := commandLine([]string{"-/bin/sh", "-c", `test ! -e $0 || systemctl start --no-block $1`, RestoreStoppedFile(r.unit), r.unit})
	if err != nil {
		return err
	}

	options := []*unit.UnitOption{
		unit.NewUnitOption("Unit", "Description", "Restore a snapshot for "+r.unit+" if an operator requests it"),
		unit.NewUnitOption("Unit", "After", "network-online.target"),
		unit.NewUnitOption("Unit", "StartLimitIntervalSec", "0"),
		unit.NewUnitOption("Service", "ExecStart", start),
		unit.NewUnitOption("Service", "ExecStopPost", resume),
		unit.NewUnitOption("Service", "RuntimeDirectory", name),
		unit.NewUnitOption("Service", "Restart", "on-failure"),
		unit.NewUnitOption("Service", "RestartSec", RetryPause.String()),
		unit.NewUnitOption("Service", "RestartPreventExitStatus", "2"),
		unit.NewUnitOption("Service", "EnvironmentFile", "-/etc/elastic-etcd/elastic-etcd.conf"), // for a proxy
	}
	content, err := serialize(r.source(), options)
	if err == nil {
		_, err = Write(filepath.Join(r.outputDir, name), content, 0o644)
	}

	if err == nil {
		content, err = serialize(r.source(), []*unit.UnitOption{unit.NewUnitOption("Unit", "Wants", name)})
	}

	if err == nil {
		_, err = Write(DropInPath(r.outputDir, r.unit, restoreName), content, 0o644)
	}

	return err
}
