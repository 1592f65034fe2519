package firstaid

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/screen"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

const linkUnit = `mv "$(systemctl show -P FragmentPath etcd.service)" /opt/etcd.service && systemctl --force enable /opt/etcd.service`

// TestFailedCopy: a recovery that is killed, or cannot copy the data, keeps etcd from starting. It leaves the host
// unadopted, so the next attempt still warns that the other hosts can form the old cluster again.
func TestFailedCopy(t *testing.T) {
	s := newSite(t, flags)
	s.reset(3)
	lost := s.members[1].Name + "," + s.members[2].Name
	m := loseTwoHosts(s)
	m.Copy(s.lab.Binary(), s.installed)
	wantOfRecover := func(want string) {
		t.Helper()
		got, _ := transcript.Narrow.Run(t, m, "elastic-etcd recover --unit=etcd.service --yes --lost="+lost)
		if !strings.Contains(screen.OneLine(got.Output), want) {
			t.Fatalf("want %q in:\n%s", want, got)
		}
	}

	// systemctl disable would remove a linked unit, and a link that its [Install] section does not name.
	m.Shell(linkUnit + " && systemctl add-wants timers.target etcd.service")
	const links = "find /etc/systemd/system -lname '*/etcd.service' | sort"
	m.Shell(links + " >/root/links")

	// The command is killed while etcd stops.
	m.Shell(`mkdir -p /run/systemd/system/etcd.service.d &&
		printf '[Service]\nExecStopPost=+systemctl kill -s KILL recover\n' >/run/systemd/system/etcd.service.d/kill.conf && systemctl daemon-reload`)
	m.Shell("! systemd-run --wait --collect --unit=recover " + s.installed + " recover --unit=etcd.service --yes --lost=" + lost)
	systemd.RetryScript(m, "systemctl is-active etcd.service | grep -qx 'inactive\\|failed'")
	m.Shell("rm /run/systemd/system/etcd.service.d/kill.conf && systemctl daemon-reload")
	wantBlocked(m)

	// An operator who gives up follows doctor.
	m.Shell(`step=$(elastic-etcd doctor 2>&1 | grep -o 'rm -f .*') && sh -ec "$step"`)
	systemd.RetryScript(m, "ss -Hltn sport = :2379 | grep -q .")
	m.Run("systemctl", "stop", "etcd.service")

	obstacle := s.dataDir + "/member/snap/other.snap.db" // a name that is copied
	m.Run("ln", "-s", "/tmp", obstacle)
	wantOfRecover("etcd stays stopped")
	wantBlocked(m)

	m.Run("rm", obstacle)
	wantOfRecover("turn etcd off: mkdir -p /etc/systemd/system/etcd.service.d")
	s.write(m)
	m.Shell(links + " | diff /root/links - && ! systemctl cat etcd.service | grep AssertPathExists")
}

func wantBlocked(m *machine.Machine) {
	m.Shell("test ! -e " + systemd.ConfigFile + " && ! systemctl start etcd.service && test $(systemctl show -P AssertResult etcd.service) = no")
}
