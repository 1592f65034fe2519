package healing

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

func awaitLog(m *machine.Machine, text string) {
	systemd.RetryScript(m, "journalctl --boot --no-pager | grep -F '"+text+"'")
}

func awaitEtcdProcess(m *machine.Machine) {
	systemd.RetryScript(m, `[ "$(systemctl show --value --property=MainPID etcd.service)" != 0 ]`)
}

// TestOutvotedDataDoesNotSpread gives the leader a value that only the hashes show, and then damages another host's data.
func TestOutvotedDataDoesNotSpread(t *testing.T) {
	s := newSite(t).setUp()
	sound, garbled, damaged := s.Hosts[0], s.Hosts[1], s.Hosts[2]
	atRevision := s.garbleOldRevision(garbled)
	s.Shell(sound, "elastic-etcd maintain --hashes=now", "78", garbled.Addr)
	s.ChooseLeader()

	if listed := s.Shell(sound, "elastic-etcd endpoints 2>/dev/null", "0", sound.Addr); strings.Contains(listed, garbled.Addr) {
		t.Errorf("the endpoints are %s", listed)
	}
	s.Shell(garbled, "elastic-etcd snapshot save && ! grep -raF '"+wrong+"' /var/backups/etcd", "0")

	damaged.Run("systemctl", "stop", "etcd.service")
	truncateDatabase(damaged)
	damaged.Run("systemctl", "start", "--no-block", "etcd.service")
	awaitLog(damaged, "is waiting to repair itself")

	// The outvoted member may not stop, because the quorum needs it. It only gives up the leadership.
	s.wantNoRestart(sound, garbled)
	s.wantNoArchives()
	if leader := s.statusOf(sound).Leader; leader != s.memberID(sound) {
		t.Errorf("member %x leads, want that of %s", leader, sound.Name)
	}

	s.Shell(damaged, "timeout 3m elastic-etcd repair --yes", "0")
	s.awaitArchive(garbled)
	s.WantVoters(s.Hosts...)
	for _, m := range s.Hosts {
		if got := s.value(m, atRevision); got != right {
			t.Errorf("%s reads %q, want %q", m.Name, got, right)
		}
	}
}

// TestOutvotedMemberStopsAfterPowerCut lets a member diverge that has started without a quorum. It may have writes that
// the others have lost, so its data stays until an operator has seen the difference.
func TestOutvotedMemberStopsAfterPowerCut(t *testing.T) {
	s := newSite(t).setUp()
	m := s.Hosts[2]
	s.powerOffAll()
	m.Boot()
	awaitEtcdProcess(m)
	s.Hosts[0].Boot()
	s.Hosts[1].Boot()
	s.awaitAll()

	agreed := s.diverge(m)
	s.awaitStop(m)
	awaitLog(m, "does not repair itself")
	m.Reboot()
	awaitLog(m, "does not repair itself")
	s.WantNoEtcd(m)
	s.wantNoArchives()

	if shown := s.Shell(m, "elastic-etcd repair 2>&1 || true", "0", `"`+key+`"`); strings.Contains(shown, agreed) {
		t.Errorf("repair shows a value:\n%s", shown)
	}
	s.Shell(m, "timeout 3m elastic-etcd repair --yes", "0")
	s.wantValue(agreed, s.Hosts...)
}
