//go:build long

package unit

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestLastReleaseOnAHookedHost upgrades from the last release, and goes back to it.
func TestLastReleaseOnAHookedHost(t *testing.T) {
	old := need.LastRelease(t)
	slots.Parallel(t)
	for name, c := range map[string]struct{ prepare, timers string }{
		"alone":   {"true", "active active active"},
		"adopted": {"elastic-etcd adopt --all --yes && systemctl disable --now elastic-etcd-snapshot.timer", "active inactive active"},
	} {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			m := bootToDerive(f, hook(withSecret))
			install := func(binary string) { f.RunLocal("install", binary, m.Path("/usr/bin/elastic-etcd")) }
			const etcdctl = `eval "$(elastic-etcd client env)"; etcdctl `

			install(old)
			f.Shell(m, startAlone, "0")
			systemd.RetryScript(m, "! ls /var/lib/elastic-etcd/tls*/auth-due")
			f.Shell(m, etcdctl+"put key kept && "+c.prepare, "0")

			install(f.Elastic)
			f.Shell(m, "elastic-etcd restart --yes", "0")
			makeRenewalDue(m)
			awaitRenewal(m)
			awaitTimers(m, c.timers)

			install(old)
			f.Shell(m, "elastic-etcd restart --yes", "0")
			m.RebootCleanly()
			f.Shell(m, "systemctl start db && elastic-etcd check-config; "+etcdctl+"get key", "0", "kept")
			makeRenewalDue(m)
			awaitRenewal(m)
		})
	}
}
