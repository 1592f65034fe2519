package healing

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

func (s *site) powerOffAll() {
	for _, m := range s.Hosts {
		m.PowerOff()
	}
}

func (s *site) awaitAll() {
	s.Helper()
	for _, m := range s.Hosts {
		systemd.WaitActive(m)
	}
	s.WantVoters(s.Hosts...)
}

// awaitTimelines runs the timers until each host has recorded the timeline of its current member.
func (s *site) awaitTimelines() {
	s.Helper()
	for _, m := range s.Hosts {
		member := fmt.Sprintf(`"%x"`, s.memberID(m))
		s.runTimersUntil(m, "the record of the timeline", func() error {
			_, err := m.Try("sh", "-c", "grep -F '"+member+"' /var/lib/elastic-etcd/history/starts/timeline-*.json")
			return err
		})
	}
}

// TestOldDiskWaitsForAQuorum boots a host of an adopted cluster alone, with the data of an earlier deployment. That
// has no key, so no comparison can show a difference.
func TestOldDiskWaitsForAQuorum(t *testing.T) {
	s := newSite(t)
	s.deploy()
	m := s.Hosts[2]
	member := strings.TrimSuffix(database(m), "/snap/db")
	for _, m := range s.Hosts {
		m.Shell("systemctl stop etcd")
	}
	for _, m := range s.Hosts {
		m.Shell("mv " + strings.TrimSuffix(database(m), "/snap/db") + " /root/earlier && systemctl start --no-block etcd")
	}
	s.adoptAll()
	s.awaitTimelines()

	m.Shell("systemctl stop etcd && mv " + member + " /root/own && mv /root/earlier " + member + " && sync")
	s.powerOffAll()
	m.Boot()
	awaitLog(m, "lacks the timeline")
	s.WantNoEtcd(m)

	s.Hosts[0].Boot()
	s.Hosts[1].Boot()
	awaitLog(m, "do not confirm its keys")
	s.WantNoEtcd(m)
	s.wantValue("kept", s.Hosts[:2]...)

	s.Shell(m, "timeout 3m elastic-etcd repair --yes", "0")
	s.wantValue("kept", m)
}

// TestNoSoundMemberIsKeptDown cuts the power after a bootstrap, a recovery and a restore, once before and once after the
// hosts have recorded the new timeline.
func TestNoSoundMemberIsKeptDown(t *testing.T) {
	slots.Parallel(t)
	for _, size := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			s := newSite(t)
			s.UseDisks()
			s.bootHosts(size).bootstrap()
			first, others := s.Hosts[0], s.Hosts[1:]
			s.awaitTimelines()
			s.wantEachStartsAlone()
			s.Shell(first, "elastic-etcd snapshot save", "0")

			if size > 1 {
				s.recoverFrom(first, others)
				s.wantEachStartsAlone()
				s.awaitTimelines()
				s.wantEachStartsAlone()
			}

			for _, m := range others {
				s.Shell(m, "elastic-etcd repair --for-restore --yes", "0")
			}
			s.Shell(first, "systemctl stop etcd && elastic-etcd restore --yes /var/backups/etcd && systemctl start etcd", "0")
			for _, m := range others {
				s.Shell(m, "timeout 3m systemctl start etcd", "0")
			}
			s.awaitAll()
			s.wantEachStartsAlone()
			s.awaitTimelines()
			s.wantEachStartsAlone()
		})
	}
}

func (s *site) recoverFrom(survivor *machine.Machine, lost []*machine.Machine) {
	s.Helper()
	var names []string
	for _, m := range lost {
		m.PowerOff()
		names = append(names, m.Addr)
	}
	s.Shell(survivor, "elastic-etcd recover --yes --lost="+strings.Join(names, ","), "0")
	for _, m := range lost {
		m.Boot()
	}
	s.awaitAll()
}

// wantEachStartsAlone cuts the power of all hosts. None may wait for another before it starts etcd, so each is frozen
// before the next one boots.
func (s *site) wantEachStartsAlone() {
	s.Helper()
	s.powerOffAll()
	for _, m := range s.Hosts {
		m.Boot()
		awaitEtcdProcess(m)
		m.Run("systemctl", "kill", "--signal=STOP", "--kill-whom=main", "etcd.service")
	}
	for _, m := range s.Hosts {
		m.Run("systemctl", "kill", "--signal=CONT", "--kill-whom=main", "etcd.service")
	}
	s.awaitAll()
	s.wantValue("kept", s.Hosts...)
}
