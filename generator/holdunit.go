package generator

import (
	"context"
	"os"
	"slices"

	"github.com/coreos/go-systemd/v22/dbus"
)

// HoldUnit is the unit that runs "elastic-etcd hold", which takes the restart lock. It delays a shutdown until this
// host's etcd can stop safely.
const HoldUnit = "elastic-etcd-hold.service"

// HoldStopsAlone reports whether HoldUnit is being stopped on its own: this process belongs to it, and
// systemd is neither shutting down the host nor stopping etcd's unit. It returns false on any error.
func HoldStopsAlone(ctx context.Context, etcdUnit string) bool {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	m, err := Connect(ctx)
	if err != nil {
		return false
	}
	defer m.Close()
	own, err := m.conn.GetUnitNameByPID(ctx, uint32(os.Getpid()))
	if err != nil || own != HoldUnit {
		return false
	}
	jobs, err := m.conn.ListJobsContext(ctx)
	return err == nil && !stopsEtcd(jobs, etcdUnit)
}

// stopsEtcd reports whether one of systemd's jobs stops etcd. Every kind of shutdown and reboot starts
// shutdown.target. The SystemState property is no substitute, because some systemd releases do not show a
// shutdown there while the host is still booting.
func stopsEtcd(jobs []dbus.JobStatus, etcdUnit string) bool {
	return slices.ContainsFunc(jobs, func(j dbus.JobStatus) bool {
		shutsDown := j.Unit == "shutdown.target" && j.JobType == "start"
		stops := j.JobType == "stop" || j.JobType == "restart"
		stopsUnit := stops && j.Unit == etcdUnit
		return shutsDown || stopsUnit
	})
}
