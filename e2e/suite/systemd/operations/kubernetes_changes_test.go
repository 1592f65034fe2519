//go:build long

package operations

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestOperationsKubernetesFromChanges restores the etcd of a control plane. The objects of the namespace were all
// created after the last snapshot.
func TestOperationsKubernetesFromChanges(t *testing.T) {
	f, m := hostWithControlPlane(t)
	const etcdctl = `eval "$(elastic-etcd client env)"; etcdctl `
	const tick = "elastic-etcd snapshot save --frequent"
	f.Shell(m, systemd.StopTimer("elastic-etcd-frequent")+" && systemctl start elastic-etcd-maintain.service", "0")
	f.Shell(m, "for i in 1 2 3; do head -c 1000000 /dev/urandom | ("+etcdctl+"put /ballast/$i); done", "0")
	for range 2 { // only the size of the first snapshot shows that changes are worth saving
		f.Shell(m, etcdctl+"put /ballast/0 0 && "+tick, "0", "saved")
	}

	createObjects(m)
	f.Shell(m, tick, "0", "saved the changes")
	f.Shell(m, kubectl+"delete pvc data", "0")
	want := m.Shell(listUIDs)
	f.Shell(m, tick, "0", "saved the changes")
	f.Shell(m, kubectl+"create secret generic unsaved", "0")

	f.Shell(m, "systemctl stop etcd && elastic-etcd snapshot check", "0", "with the changes after")
	f.Shell(m, "elastic-etcd restore --yes /var/backups/etcd && systemctl start etcd", "0")
	f.Shell(m, "systemctl restart apiserver controllers", "0")
	systemd.RetryScript(m, isReady)

	awaitControllers(m)
	f.Shell(m, listEveryKind+" >/dev/null", "0")
	if got := m.Shell(listUIDs); got != want {
		t.Errorf("after the restore, the objects are:\n%s\nwant:\n%s", got, want)
	}
}
