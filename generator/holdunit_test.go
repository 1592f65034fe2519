package generator

import (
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
