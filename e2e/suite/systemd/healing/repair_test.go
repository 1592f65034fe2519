package healing

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// database returns the path of the database that the etcd of m uses.
func database(m *machine.Machine) string {
	return strings.TrimSpace(m.Shell("find /var/lib/etcd* -path '*/member/snap/db'"))
}

func archives(m *machine.Machine) []string {
	return strings.Fields(m.Shell("find /var/lib/etcd* -name 'member.removed-*' -prune"))
}

func (s *site) wantNoArchives() {
	s.Helper()
	for _, m := range s.Hosts {
		if all := archives(m); len(all) > 0 {
			s.Errorf("%s has archived its data in %q", m.Name, all)
		}
	}
}

// truncateDatabase is for an etcd that does not run.
func truncateDatabase(m *machine.Machine) {
	m.Shell("truncate --size=4096 " + database(m) + " && sync")
}

// cutPowerAndDamage leaves m off, as after a power cut on a disk that does not keep what it has synced.
func cutPowerAndDamage(m *machine.Machine) {
	m.Run("systemctl", "kill", "--signal=STOP", "etcd.service")
	truncateDatabase(m)
	m.PowerOff()
}

// awaitNewMember waits until m has replaced its former member in a healthy cluster. It returns the only archive of m.
func (s *site) awaitNewMember(m *machine.Machine, former uint64) string {
	s.Helper()
	s.await(m, "a new member", func(ctx context.Context, c *clientv3.Client) error {
		status, err := c.Status(ctx, c.Endpoints()[0])
		if err == nil && (status.Header.MemberId == former || status.IsLearner) {
			err = errors.New("it runs its former member, or a learner")
		}
		return err
	})
	systemd.WaitActive(m)
	s.WantVoters(s.Hosts...)

	all := archives(m)
	if len(all) != 1 {
		s.Fatalf("%s has the archives %q, want one", m.Name, all)
	}
	return all[0]
}

// wantDamageRepaired also checks that the damaged database is in the archive, and that other hosts report the event.
func (s *site) wantDamageRepaired(m *machine.Machine, former uint64) {
	s.Helper()
	archive := s.awaitNewMember(m, former)
	s.wantValue("kept", s.Hosts...)
	s.Shell(m, "stat --format=size=%s, "+archive+"/snap/db", "0", "size=4096,")
	s.wantReported(s.Hosts[1], "self-repaired", s.memberName(m), "damaged", archive)
}

// wantStaysDown waits until a start of m has refused its data, although the host has repaired itself before.
func (s *site) wantStaysDown(m *machine.Machine, members []uint64) {
	s.Helper()
	systemd.RetryScript(m, "journalctl --boot --no-pager | grep 'less than a day ago'")
	s.runTimers()
	if pid := systemd.EtcdProperty(m, "MainPID"); pid != "0" {
		s.Errorf("%s runs etcd as process %s", m.Name, pid)
	}
	if all := archives(m); len(all) != 1 {
		s.Errorf("%s has the archives %q, want only that of its first repair", m.Name, all)
	}
	if now := s.memberIDs(s.Hosts[0]); !slices.Equal(now, members) {
		s.Errorf("the members are %x, want %x", now, members)
	}
}

// TestHealingOfDamage damages a database twice. The host repairs the first damage, and the operator the second. Neither
// repair may wait for --dead-after, which is longer than the test.
func TestHealingOfDamage(t *testing.T) {
	s := newSite(t).setUp("ELASTIC_ETCD_DEAD_AFTER=1h")
	m := s.Hosts[2]
	former := s.memberID(m)

	m.Run("systemctl", "stop", "etcd.service")
	truncateDatabase(m)
	s.ShellWithoutChange(m, "elastic-etcd plan", "0", "self-repair")
	s.ShellWithoutChange(m, "elastic-etcd status", "3", "which archives this data")
	s.ShellWithoutChange(m, "elastic-etcd restart --dry-run", "0", "the start would archive it")
	m.Reboot()
	s.wantDamageRepaired(m, former)
	s.Shell(m, "elastic-etcd explain --member="+m.Addr, "0", "self-repair", "damaged")

	members := s.memberIDs(m)
	cutPowerAndDamage(m)
	m.Boot()
	s.wantStaysDown(m, members)
	s.Shell(m, "elastic-etcd status", "3", "less than a day ago", "repair --yes")

	s.Shell(m, "timeout 3m sh -c 'elastic-etcd repair --yes && systemctl start etcd'", "0")
	s.WantVoters(s.Hosts...)
	s.wantValue("kept", m)
}

func TestHealingAfterPowerCutOfAll(t *testing.T) {
	s := newSite(t)
	s.UseDisks()
	s.setUp()
	s.wantRepairAfterPowerCutOfAll()
}

// wantRepairAfterPowerCutOfAll boots the host with the damaged database first, so that it has to wait for the others.
func (s *site) wantRepairAfterPowerCutOfAll() {
	s.Helper()
	m := s.Hosts[2]
	former := s.memberID(m)

	s.Hosts[0].PowerOff()
	s.Hosts[1].PowerOff()
	cutPowerAndDamage(m)
	m.Boot()
	systemd.RetryScript(m, "journalctl --boot --no-pager | grep 'repair itself'")
	s.Shell(m, "journalctl --boot --no-pager | grep 'repair itself'", "0", "is waiting to repair itself")
	if all := archives(m); len(all) > 0 {
		s.Fatalf("%s has archived its data in %q without a quorum", m.Name, all)
	}

	s.Hosts[0].Boot()
	s.Hosts[1].Boot()
	s.wantDamageRepaired(m, former)
}

// diverge sends a transaction that fails on the member of m, and succeeds on the others. It returns their value of key.
func (s *site) diverge(m *machine.Machine) string {
	s.Helper()
	old := s.put(m, key, "first")
	now := s.put(m, key, "second")
	s.must(s.try(m, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Compact(ctx, now)
		return err
	}))

	const agreed = "third"
	err := s.try(m, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Txn(ctx).Then(clientv3.OpPut(key, agreed), clientv3.OpGet(key, clientv3.WithRev(old))).Commit()
		return err
	})
	if s.value(m) == agreed {
		s.Fatalf("%s has not diverged: %v", m.Name, err)
	}

	s.put(m, "/app/later", "first")
	s.put(m, "/app/later", "second")
	return agreed
}

// awaitArchive runs the timers until m has archived its data.
func (s *site) awaitArchive(m *machine.Machine) {
	s.Helper()
	s.runTimersUntil(m, "an archive", func() error {
		if len(archives(m)) == 0 {
			return errors.New("there is none")
		}
		return nil
	})
}

// awaitStop runs the timers until m has stopped its etcd.
func (s *site) awaitStop(m *machine.Machine) {
	s.Helper()
	s.runTimersUntil(m, "etcd to stop", func() error {
		if state := systemd.EtcdProperty(m, "ActiveState"); state == "active" {
			return errors.New("it is active")
		}
		return nil
	})
}

func (s *site) wantDivergenceRepaired(m *machine.Machine) {
	s.Helper()
	former := s.memberID(m)
	agreed := s.diverge(m)
	s.awaitArchive(m)
	archive := s.awaitNewMember(m, former)
	s.wantValue(agreed, s.Hosts...)
	s.wantReported(s.Hosts[0], "self-repaired", s.memberName(m), "keys differ", archive)
}

// TestHealingOfDivergence lets the leader diverge, and then the same host once more. The second time it may not repair
// itself, but must stop serving its wrong value.
func TestHealingOfDivergence(t *testing.T) {
	s := newSite(t).setUp()
	s.ChooseLeader()
	m := s.Hosts[1]
	s.wantDivergenceRepaired(m)

	members := s.memberIDs(m)
	agreed := s.diverge(m)
	s.awaitStop(m)
	s.wantStaysDown(m, members)
	s.wantValue(agreed, s.Hosts[0], s.Hosts[2])
	s.Shell(m, "elastic-etcd status", "78", "less than a day ago")
}

func TestHealingOfDivergenceWithWALDir(t *testing.T) {
	s := newSite(t).setUp("ETCD_WAL_DIR=/var/lib/etcd/log")
	s.wantDivergenceRepaired(s.Hosts[1])
}

const right, wrong = "the value as it was written", "the value as it was damaged"

// garbleOldRevision changes a value in the database of m, which the comparison of current keys cannot see. It returns
// the option that reads it.
func (s *site) garbleOldRevision(m *machine.Machine) (atRevision clientv3.OpOption) {
	atRevision = clientv3.WithRev(s.put(m, key, right))
	for n := range 100 {
		s.put(m, key, fmt.Sprint(n))
	}

	m.Run("systemctl", "stop", "etcd.service")
	file := m.Path(database(m))
	content, err := os.ReadFile(file)
	s.must(err)
	s.must(os.WriteFile(file, bytes.ReplaceAll(content, []byte(right), []byte(wrong)), 0o600))
	s.StartEtcd(m)
	s.WantVoters(s.Hosts...)
	return atRevision
}

func TestHealingOfOtherHash(t *testing.T) {
	s := newSite(t).setUp()
	m := s.Hosts[2]
	former := s.memberID(m)
	atRevision := s.garbleOldRevision(m)
	s.wantNoRestart(m)
	if got := s.value(m, atRevision); got != wrong {
		t.Fatalf("before the hashes are compared, %s reads %q, want %q", m.Name, got, wrong)
	}

	s.Shell(s.Hosts[0], "elastic-etcd maintain --hashes=now", "78", m.Addr) // as its timer does once a day
	s.awaitArchive(m)
	archive := s.awaitNewMember(m, former)
	if got := s.value(m, atRevision); got != right {
		t.Errorf("after its repair, %s reads %q, want %q", m.Name, got, right)
	}
	s.wantReported(s.Hosts[0], "self-repaired", m.Addr, archive)
	s.wantNoRestart(s.Hosts...)
}

// TestNoHealingUnderCorruptAlarm gives the leader a wrong value. etcd then raises CORRUPT for a sound member.
func TestNoHealingUnderCorruptAlarm(t *testing.T) {
	s := newSite(t).setUp()
	s.ChooseLeader()
	leader := s.Hosts[1]
	members, accused := s.memberIDs(leader), s.memberID(s.Hosts[0])

	s.diverge(leader)
	s.await(leader, "the alarm", func(ctx context.Context, c *clientv3.Client) error {
		raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: accused, Alarm: pb.AlarmType_CORRUPT}
		_, err := pb.NewMaintenanceClient(c.ActiveConnection()).Alarm(ctx, raise)
		return err
	})

	s.wantNoRestart(s.Hosts...)
	s.wantNoArchives()
	if now := s.memberIDs(leader); !slices.Equal(now, members) {
		t.Errorf("the members are %x, want %x", now, members)
	}
}
