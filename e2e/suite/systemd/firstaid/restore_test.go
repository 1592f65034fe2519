package firstaid

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

var repairLine = regexp.MustCompile(`(?m)elastic-etcd repair .*$`)

// TestRestore: the steps that restore prints work as printed on hosts that were never adopted.
func TestRestore(t *testing.T) {
	s := newSite(t, flags)
	s.reset(3)
	first := s.members[0]
	s.saveSnapshot(first)
	for _, m := range s.members {
		m.Copy(s.lab.Binary(), s.installed)
		stop(m)
	}

	run := func(m *machine.Machine, command string) string { return m.Shell(command + " 2>&1") }
	const restore = "elastic-etcd restore --yes --unit=etcd.service /root/saved.db"
	if got := run(first, "! elastic-etcd restore /root/saved.db"); !strings.Contains(got, "saved.db --unit=etcd.service") {
		t.Errorf("without a unit, want the line that names it in:\n%s", got)
	}

	elsewhere := run(first, restore+" --data-dir=/var/lib/other")
	for _, want := range []string{"change the data directory of etcd.service", "repair --for-restore"} {
		if !strings.Contains(elsewhere, want) {
			t.Errorf("want %q in:\n%s", want, elsewhere)
		}
	}

	// This configures the host, and the steps still have to work on the others.
	run(first, "elastic-etcd repair --for-restore --yes --unit=etcd.service && systemctl disable etcd.service")
	printed := run(first, restore+" --data-dir="+s.dataDir+"/")
	first.Run("systemctl", "is-enabled", "etcd.service")
	lines := repairLine.FindAllString(printed, -1)
	if len(lines) != 2 {
		t.Fatalf("want one command that archives and one that joins in:\n%s", printed)
	}

	first.Run("systemctl", "start", "etcd.service")
	for _, m := range s.members[1:] {
		if got := run(m, lines[0]); strings.Contains(got, "may bootstrap") {
			t.Errorf("%s warns of a bootstrap that it prevents:\n%s", lines[0], got)
		}
		run(m, lines[1])
	}

	s.wantOneCluster()
	s.wantKeys(s.members[2], nil)
}

// TestRestoreAfterFailedRecovery: etcd may start again only once the restore has replaced the data of its unit.
func TestRestoreAfterFailedRecovery(t *testing.T) {
	s := newSite(t, flags)
	s.reset(3)
	lost := s.members[1].Name + "," + s.members[2].Name
	s.saveSnapshot(s.members[0])
	m := loseTwoHosts(s)
	m.Copy(s.lab.Binary(), s.installed)
	m.Run("ln", "-s", "/tmp", s.dataDir+"/member/snap/other.snap.db") // recover cannot copy this
	m.Shell("! elastic-etcd recover --unit=etcd.service --yes --lost=" + lost)

	const restore = "elastic-etcd restore --yes --unit=etcd.service /root/saved.db"
	if got := m.Shell(restore + " --data-dir=/var/lib/other 2>&1"); !strings.Contains(got, "rm -f /etc/systemd/system/") {
		t.Errorf("nothing says how to let etcd start on the other directory:\n%s", got)
	}
	wantBlocked(m)

	m.Shell("mv " + s.dataDir + "/member /root/old && " + restore + " && systemctl start etcd.service")
	s.wantKeys(m, nil)
}

// saveSnapshot puts a snapshot of the member into /root/saved.db on its host.
func (s *site) saveSnapshot(m *machine.Machine) {
	saved := filepath.Join(s.TempDir(), "saved.db")
	s.retry(m, "a snapshot", func(ctx context.Context, c *clientv3.Client) error {
		got, err := c.SnapshotWithVersion(ctx)
		if err != nil {
			return err
		}
		defer got.Snapshot.Close()
		snapshot, err := io.ReadAll(got.Snapshot)
		return errors.Join(err, os.WriteFile(saved, snapshot, 0o644))
	})
	m.Copy(saved, "/root/saved.db")
}
