package unit

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdSecondUnitKeepsItsSnapshotsApart adds a second cluster, on other ports, to a host that has snapshots.
func TestSystemdSecondUnitKeepsItsSnapshotsApart(t *testing.T) {
	const hostDir, ownDir = "/var/backups/etcd", "/var/backups/etcd/unit-events"
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret))
	f.Shell(m, startAlone, "0")
	awaitSnapshots(m, hostDir)

	m.Shell("cd /etc/systemd/system && " +
		"sed -e 's,\\([=/]\\)db$,\\1events,; /ExecStartPre/s/$/:2390 --client-port=2389/' " +
		"db.service >events.service && systemctl daemon-reload && timeout 100 systemctl start events")
	f.Shell(m, "elastic-etcd snapshot save --unit=events", "0", ownDir+"/etcd-")

	m.Shell("systemctl restart db")
	f.Shell(m, "elastic-etcd snapshot save --unit=db", "0", hostDir+"/etcd-")

	// A reinstallation that keeps the backups loses the records, and the units may then start in any order.
	m.Shell("systemctl stop db events && rm -r /var/lib/elastic-etcd && systemctl start events")
	f.Shell(m, "elastic-etcd snapshot save --unit=events", "0", ownDir+"/etcd-")
}
