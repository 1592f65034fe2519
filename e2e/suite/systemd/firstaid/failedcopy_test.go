package firstaid

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/screen"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

// TestFailedCopy: a recovery that cannot copy the data leaves the host unadopted, so the next attempt still warns that
// the other hosts can form the old cluster again.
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

	obstacle := s.dataDir + "/member/snap/other.snap.db" // a name that is copied
	m.Run("ln", "-s", "/tmp", obstacle)
	wantOfRecover("etcd stays stopped")
	m.Shell("test ! -e " + systemd.ConfigFile + " && ! systemctl is-active etcd.service && ! systemctl is-enabled etcd.service")

	// To disable a linked unit would remove it.
	m.Shell(`mv "$(systemctl show -P FragmentPath etcd.service)" /opt/etcd.service && systemctl enable /opt/etcd.service`)
	m.Run("systemctl", "start", "--no-block", "etcd.service")
	systemd.RetryScript(m, "ss -Hltn sport = :2379 | grep -q .")
	wantOfRecover("is a linked unit")
	m.Run("systemctl", "disable", "etcd.service")
	m.Shell("mv /opt/etcd.service /etc/systemd/system && systemctl daemon-reload")

	m.Run("rm", obstacle)
	wantOfRecover("They are not adopted")
	s.write(m)
	m.Run("systemctl", "is-enabled", "etcd.service")
}
