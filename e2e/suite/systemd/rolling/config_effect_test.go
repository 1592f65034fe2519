package rolling

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdConfigWithFailingMembers changes settings while one host crashes, stops reporting, and is off.
func TestSystemdConfigWithFailingMembers(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := configuredHosts(f, 3)
	waitAllHealthy(hosts[0])
	first, other := hosts[0], hosts[1] // the hosts restart by name, and the leader last
	if leaderAmong(f, hosts) == first {
		first, other = other, first
	}

	// The command is suspended, so that the crash comes before the commit.
	first.Run("systemd-run", "--unit=change", "--property=StandardOutput=file:/root/change", "sh", "-c", configSet+"--yes max-wals=8; echo exit $?")
	first.Shell(`timeout 90 sh -c 'until grep -qs "is done" /root/change; do sleep 0.05; done'; systemctl kill -s STOP change`)
	first.Shell("systemctl kill -s KILL etcd; systemctl restart etcd; systemctl kill -s CONT change")
	systemd.RetryScript(first, "grep ^exit /root/change")
	f.Shell(first, "cat change", "0", "applying the settings again", "exit 0")
	wantRunning(f, "ETCD_MAX_WALS", "8", hosts...)

	first.Shell("systemctl stop elastic-etcd-maintain.timer elastic-etcd-maintain.service; systemctl mask --runtime elastic-etcd-maintain.service; systemctl restart etcd")
	f.Shell(other, "elastic-etcd config show", "0", first.Addr+" has not reported since its etcd restarted")

	first.PowerOff()
	f.Shell(other, configSet+"--dry-run snapshot-every=20s", "0", "skipped")
	f.Shell(other, configSet+"--yes snapshot-every=20s", "0", "not confirmed yet by host "+first.Addr+".")
	f.Shell(other, configSet+"--yes max-wals=9", "75", "nothing was changed", "is down")
	first.Boot()
	systemd.RetryScript(first, "systemctl cat elastic-etcd-frequent.timer | grep OnUnitActiveSec=20000ms")

	waitAllHealthy(first)
	first.Shell("systemctl stop etcd")
	f.Shell(first, configSet+"--yes snapshot-every=30s", "0", "generation 3")
	systemd.RetryScript(first, "systemctl cat elastic-etcd-frequent.timer | grep OnUnitActiveSec=30000ms")
}
