package healing

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// mountSmallDisk gives etcd's data and the snapshots one disk of their own.
func mountSmallDisk(m *machine.Machine) {
	m.Shell("mkdir -p /var/lib/etcd /var/backups/etcd && mount -t tmpfs -o size=700M,mode=755 disk /var/lib/etcd && " +
		"mkdir -m 700 /var/lib/etcd/backups && mount --bind /var/lib/etcd/backups /var/backups/etcd")
}

const ballast = "/var/lib/etcd/ballast"

func leaveFree(m *machine.Machine, bytes int) {
	m.Shell(fmt.Sprintf("fallocate -l $(($(df -B1 --output=avail /var/lib/etcd | tail -1) - %d)) %s", bytes, ballast))
}

// TestFullDatabaseBesidePatroni raises the alarm NOSPACE, and leaves the rest to the hosts' timers.
func TestFullDatabaseBesidePatroni(t *testing.T) {
	scenario.NeedPatroni(t)
	slots.Parallel(t)
	withEtcd := func(minor string) func(*site) {
		return func(s *site) {
			s.minor = minor
			s.setUp(smallQuota)
		}
	}

	for name, create := range map[string]func(*site){
		"3.4": withEtcd("3.4"), "3.5": withEtcd("3.5"), "3.7": withEtcd("3.7"), "hook": func(s *site) { s.hook(smallQuota) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			create(s)
			s.besidePatroni(func() {
				revision := s.writeHistory()
				for _, m := range s.Hosts { // those of a hook elapse, and would compact before the alarm
					m.Shell(systemd.StopTimer("elastic-etcd-maintain"))
				}
				s.overwriteUntilAlarm()
				s.startTimers()
				s.Hosts[0].WaitFor("a write", maintenance, s.tryWrite)
				s.wantOnlyInBackup(revision)
			})
			s.awaitFinding(s.Hosts[2], "status", "space-freed", `"/app/large"`)
			s.wantOneDefragmentationAtATime()
		})
	}
}

// TestFullDatabaseBesideFullDisk leaves the leader's host no room for a snapshot or a defragmentation, while another program
// writes to its disk.
func TestFullDatabaseBesideFullDisk(t *testing.T) {
	scenario.NeedPatroni(t)
	s := newSite(t).bootHosts(3, smallQuota)
	m := s.Hosts[1]
	mountSmallDisk(m)
	s.bootstrap()

	s.besidePatroni(func() {
		s.ChooseLeader()
		for i := range 20 {
			s.put(m, fmt.Sprint("/app/current/", i), strings.Repeat("x", 100_000))
		}
		revision := s.writeHistory()
		s.overwriteUntilAlarm()
		leaveFree(m, 5_000_000)
		m.Run("systemd-run", "--unit=other", "sh", "-ec", "while sleep 0.01; do head -c 3000000 /dev/zero >/var/lib/etcd/other; done")

		s.startTimers()
		systemd.RetryScript(s.Hosts[0], "elastic-etcd status 2>&1 | tr -s ' \\n' ' ' | grep 'database of "+m.Addr+" stays full'")
		s.awaitTimers()
		s.Shell(m, "systemctl is-active other && rm "+ballast, "0")

		s.Hosts[0].WaitFor("a write", maintenance, s.tryWrite)
		s.wantOnlyInBackup(revision)
	})
	s.wantOneDefragmentationAtATime()
}

// besidePatroni checks that PostgreSQL keeps its primary, and accepts all writes.
func (s *site) besidePatroni(do func()) {
	s.Helper()
	p := s.startPatroni()
	primary := s.awaitPrimary(p)
	stopWrites := s.startWrites(p)
	do()
	stopWrites()
	if now := s.awaitPrimary(p); now != primary {
		s.Errorf("PostgreSQL's start time and timeline are %s, want %s. Patroni's log:\n%s", now, primary, p.Log())
	}
}

// defragmentationLine matches what etcd logs at the beginning and at the end, with the time of the journal.
var defragmentationLine = regexp.MustCompile(`(?m)^(\d+\.\d+) .*(starting|finished) (?:to )?defragment(?:"|ing the storage| the storage)`)

// wantOneDefragmentationAtATime checks in the logs of etcd that each member was defragmented, and never two at once.
func (s *site) wantOneDefragmentationAtATime() {
	s.Helper()
	var events []string
	for _, m := range s.Hosts {
		found := defragmentationLine.FindAllStringSubmatch(m.Run("journalctl", "--output=short-unix", "--unit=etcd.service"), -1)
		if len(found) == 0 {
			s.Errorf("%s was not defragmented", m.Name)
		}
		for _, match := range found {
			events = append(events, match[1]+" "+m.Name+" "+match[2])
		}
	}

	slices.Sort(events)
	for i, event := range events {
		if begins := strings.HasSuffix(event, "starting"); begins != (i%2 == 0) {
			s.Fatalf("two defragmentations overlap:\n%s", strings.Join(events, "\n"))
		}
	}
}

// TestRestartForNextWALFile lets each etcd begin its second WAL file on a disk that has no room for a third.
func TestRestartForNextWALFile(t *testing.T) {
	const hasNextFile = "find /var/lib/etcd -name '[01].tmp' -size 64000000c | grep ."
	s := newSite(t).bootHosts(3)
	for _, m := range s.Hosts {
		mountSmallDisk(m)
	}
	s.bootstrap()

	write := func(megabytes int) {
		for range megabytes {
			s.put(s.Hosts[0], "/app/large", strings.Repeat("x", 1_000_000))
		}
	}
	write(58)
	for _, m := range s.Hosts {
		leaveFree(m, 50_000_000)
	}
	write(7)
	for _, m := range s.Hosts {
		awaitLog(m, "failed to preallocate space")
	}
	s.wantNoRestart(s.Hosts...) // it would fail again

	verify := s.StartKeyWriter(s.AdminClient(s.Hosts...))
	for _, m := range s.Hosts {
		m.Run("rm", ballast)
	}
	s.startTimers()
	for _, m := range s.Hosts {
		systemd.RetryScript(m, hasNextFile)
	}
	s.awaitAll()
	verify()
}
