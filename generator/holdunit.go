package generator

import (
	"context"
	"os"
	"slices"

	"github.com/coreos/go-systemd/v22/dbus"
)

// HoldUnit delays a shutdown until the etcd of this host may stop.
const HoldUnit = "elastic-etcd-hold.service"

// HoldStopsAlone reports whether this process belongs to HoldUnit, and systemd is about to stop neither
// the host nor the unit of etcd. An error counts as no.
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

// stopsEtcd reports whether one of systemd's jobs ends etcd. Every kind of shutdown and reboot starts
// shutdown.target. SystemState does not show that on all releases while the host still boots.
func stopsEtcd(jobs []dbus.JobStatus, etcdUnit string) bool {
	return slices.ContainsFunc(jobs, func(j dbus.JobStatus) bool {
		shutsDown := j.Unit == "shutdown.target" && j.JobType == "start"
		stops := j.JobType == "stop" || j.JobType == "restart"
		return shutsDown || (stops && j.Unit == etcdUnit)
	})
}
