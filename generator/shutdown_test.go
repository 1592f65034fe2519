package generator

import (
	"os"
	"strings"
	"testing"

	"github.com/coreos/go-systemd/v22/dbus"
)

func TestStopsEtcd(t *testing.T) {
	for job, want := range map[dbus.JobStatus]bool{
		{Unit: "shutdown.target", JobType: "start"}:  true,
		{Unit: "etcd.service", JobType: "stop"}:      true,
		{Unit: "etcd.service", JobType: "restart"}:   true,
		{Unit: "etcd.service", JobType: "start"}:     false,
		{Unit: "shutdown.target", JobType: "stop"}:   false,
		{Unit: "docker.service", JobType: "restart"}: false,
	} {
		if got := stopsEtcd([]dbus.JobStatus{{Unit: HoldUnit, JobType: "stop"}, job}, "etcd.service"); got != want {
			t.Errorf("%s of %s: got %v", job.JobType, job.Unit, got)
		}
	}
}

func TestPowersOff(t *testing.T) {
	for started, want := range map[string]bool{
		"":                                   false, // the unit is stopped alone
		"elastic-etcd-leave.service":         false,
		"shutdown.target poweroff.target":    true,
		"shutdown.target halt.target":        true,
		"shutdown.target reboot.target":      false,
		"shutdown.target kexec.target":       false,
		"shutdown.target soft-reboot.target": false,
		"poweroff.target reboot.target":      false,
		"rescue.target":                      false,
	} {
		jobs := []dbus.JobStatus{{Unit: LeaveUnit, JobType: "stop"}, {Unit: "poweroff.target", JobType: "stop"}}
		for unit := range strings.FieldsSeq(started) {
			jobs = append(jobs, dbus.JobStatus{Unit: unit, JobType: "start"})
		}
		if got := powersOff(jobs); got != want {
			t.Errorf("start of %q: got %v", started, got)
		}
	}
}

func TestOnlyGroupsWantTheLeaveUnit(t *testing.T) {
	const paths = "ELASTIC_ETCD_UNIT=db.service\nETCD_DATA_DIR=/srv/etcd\nELASTIC_ETCD_SNAPSHOT_DIR=/backup\nELASTIC_ETCD_SNAPSHOT_RUN=/usr/bin/upload\n"
	for _, c := range []struct {
		conf, cmdline string
		group         bool
	}{
		{},
		{conf: "ELASTIC_ETCD_GROUP=false\n"},
		{conf: "ELASTIC_ETCD_GROUP=true\n", group: true},
		{conf: "ELASTIC_ETCD_GROUP=1\n", group: true},
		{cmdline: "elastic_etcd.group=true", group: true},
	} {
		out := t.TempDir()
		root := tree(t, map[string]string{etc: disco + paths + c.conf, "proc/cmdline": c.cmdline, "etc/systemd/system/db.service": ""})
		if err := Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out); err != nil {
			t.Fatal(err)
		}
		for file, lines := range map[string][]string{
			DropInPath(out, "db.service", leaveName):                    {"Wants=" + LeaveUnit, "Before=" + LeaveUnit, "RestartForceExitStatus=0"},
			DropInPath(out, "elastic-etcd-maintain.service", leaveName): {"Wants=" + LeaveUnit},
			DropInPath(out, LeaveUnit, sandboxName):                     {`ReadWritePaths="-/srv/etcd"`, `ReadWritePaths="-/backup"`, "ProtectHome=read-only"},
		} {
			content, _ := os.ReadFile(file)
			for _, line := range lines {
				if strings.Contains(string(content), line+"\n") != c.group {
					t.Errorf("%+v: %s, and %s has:\n%s", c, line, file, content)
				}
			}
		}
	}
}
