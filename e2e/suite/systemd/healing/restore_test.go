package healing

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// In these tests, the first host restores its snapshot, and the other two are the old cluster.

func newSiteWithSnapshot(t *testing.T) (s *site, restored *machine.Machine, old []*machine.Machine) {
	s = newSite(t).setUp()
	s.Shell(s.Hosts[0], "elastic-etcd snapshot save", "0")
	return s, s.Hosts[0], s.Hosts[1:]
}

func (s *site) restore(flags string) {
	s.Helper()
	m := s.Hosts[0]
	s.Shell(m, "systemctl stop etcd && elastic-etcd restore --yes "+flags+" /var/backups/etcd", "0")
	s.StartEtcd(m)
	s.put(m, key, "restored")
}

// cutOffFirst drops the packets from the first host to the others, until the result is called.
func (s *site) cutOffFirst() (reconnect func()) {
	route := func(verb string) {
		for _, m := range s.Hosts[1:] {
			argv := append(s.Hosts[0].InNetwork(), "ip", "route", verb, "blackhole", m.Addr)
			s.RunLocal(argv[0], argv[1:]...)
		}
	}
	route("add")
	return func() { route("delete") }
}

// bootOldCutOff lets the old hosts form their cluster again, because they cannot see the first host at their start.
func (s *site) bootOldCutOff() {
	reconnect := s.cutOffFirst()
	for _, m := range s.Hosts[1:] {
		m.Boot()
	}
	for _, m := range s.Hosts[1:] {
		systemd.WaitActive(m)
	}
	s.put(s.Hosts[1], key, "old")
	reconnect()
}

// TestHealingBesideRestore boots the old hosts after a restore, and their link to the restored host comes late.
func TestHealingBesideRestore(t *testing.T) {
	s, restored, old := newSiteWithSnapshot(t)
	for _, m := range old {
		m.PowerOff()
	}
	s.restore("")
	s.bootOldCutOff()

	for _, m := range old {
		s.runTimersUntil(m, "etcd to stop", func() error {
			if pid := systemd.EtcdProperty(m, "MainPID"); pid != "0" {
				return fmt.Errorf("it runs as process %s", pid)
			}
			return nil
		})

		// The second old member still runs when the first has stopped.
		for _, m := range old {
			if shown := m.Shell("elastic-etcd status 2>&1 || true"); strings.Contains(shown, "etcd recover") || !strings.Contains(shown, "--for-restore") {
				t.Errorf("want the step that joins the restored cluster, and none that revives the old one. %s shows:\n%s", m.Name, shown)
			}
		}
	}

	s.wantNoRestart(s.Hosts...)
	s.wantValue("restored", restored)
	for _, m := range old {
		if all := archives(m); len(all) > 0 || database(m) == "" {
			t.Errorf("%s has moved its data, which has a write of its own, to %q", m.Name, all)
		}
		s.wantReported(restored, "stopped-beside-restore", m.Addr)
	}
	s.Shell(old[0], "elastic-etcd plan", "78", "repair")
}

// TestNoHealingBesideUnrelatedCopy is the same story, but the restore was meant as a copy.
func TestNoHealingBesideUnrelatedCopy(t *testing.T) {
	s, copied, original := newSiteWithSnapshot(t)
	unrelated := fmt.Sprintf("--unrelated=%x", s.statusOf(copied).Header.ClusterId)
	for _, m := range original {
		m.PowerOff()
	}
	s.restore(unrelated)
	s.bootOldCutOff()
	s.wantNoRestart(s.Hosts...)

	original[0].Run("systemctl", "stop", "etcd.service")
	s.StartEtcd(original[0]) // sees the copy
	s.wantValue("old", original...)
	s.wantValue("restored", copied)
}

// TestNoHealingOfClusterThatServes restores on a host that is cut off, while the others go on serving their clients.
func TestNoHealingOfClusterThatServes(t *testing.T) {
	s, restored, old := newSiteWithSnapshot(t)
	s.ChooseLeader()
	reconnect := s.cutOffFirst()
	s.restore("")
	s.put(old[0], key, "old")
	reconnect()

	for _, m := range s.Hosts {
		for _, command := range []string{"status", "doctor"} {
			if found := s.awaitFinding(m, command, "separate-clusters"); found.Urgency != "now" {
				t.Errorf("%s on %s reports %+v, want the urgency now", command, m.Name, found)
			}
		}
	}
	s.wantNoRestart(s.Hosts...)
	s.wantValue("old", old...)
	s.wantValue("restored", restored)
}
