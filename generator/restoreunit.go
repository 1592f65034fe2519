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
func (j generatorRun) writeRestoreUnit() error {
	if !inGroup(j.setting) || !strings.HasPrefix(strings.ToLower(j.setting("discovery")), "s3://") {
		return nil
	}

	name := RestoreUnit(j.unit)
	start, err := commandLine([]string{j.host.Binary, "restore", "--offer", "--unit=" + j.unit})
	if err != nil {
		return err
	}

	resume, err := commandLine([]string{"-/bin/sh", "-c", `test ! -e $0 || systemctl start --no-block $1`, RestoreStoppedFile(j.unit), j.unit})
	if err != nil {
		return err
	}

	options := []*unit.UnitOption{
		unit.NewUnitOption("Unit", "Description", "Restore a snapshot for "+j.unit+" if an operator requests it"),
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
	content, err := serialize(j.source(), options)
	if err == nil {
		_, err = Write(filepath.Join(j.outputDir, name), content, 0o644)
	}

	if err == nil {
		content, err = serialize(j.source(), []*unit.UnitOption{unit.NewUnitOption("Unit", "Wants", name)})
	}

	if err == nil {
		_, err = Write(DropInPath(j.outputDir, j.unit, restoreName), content, 0o644)
	}

	return err
}
