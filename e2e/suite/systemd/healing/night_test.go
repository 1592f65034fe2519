package healing

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestNightWithoutOperator causes three troubles beside a Patroni that writes. Only the hosts' own timers run.
func TestNightWithoutOperator(t *testing.T) {
	scenario.NeedPatroni(t)
	s := newSite(t)
	s.UseDisks()
	s.setUp(smallQuota)
	p := s.startPatroni()
	primary := s.awaitPrimary(p)
	stopWrites := s.startWrites(p)
	s.startTimers()

	damaged, diverged := s.Hosts[2], s.Hosts[1]
	former := s.memberID(damaged)
	cutPowerAndDamage(damaged)
	damaged.Boot()
	s.awaitNewMember(damaged, former)

	former = s.memberID(diverged)
	agreed := s.diverge(diverged)
	s.awaitNewMember(diverged, former)

	for range 12 { // more than the quota
		s.must(s.overwrite())
		s.awaitTimers()
	}

	stopWrites()
	s.WantVoters(s.Hosts...)
	s.wantValue(agreed, s.Hosts...)
	if now := s.awaitPrimary(p); now != primary {
		t.Errorf("PostgreSQL's start time and timeline are %s, want %s. Patroni's log:\n%s", now, primary, p.Log())
	}

	for _, m := range s.Hosts {
		s.awaitFinding(m, "doctor", "self-repaired", damaged.Addr, "damaged")
		s.awaitFinding(m, "doctor", "self-repaired", diverged.Addr, "keys differ")
		s.awaitFinding(m, "doctor", "compacted-early")
	}
	t.Logf("in the morning:\n%s", s.Hosts[0].Shell("elastic-etcd doctor 2>&1 || true"))
}

// startTimers makes maintain run every few seconds, also after a boot.
func (s *site) startTimers() {
	const often = "[Timer]\nOnActiveSec=\nOnActiveSec=1s\nOnUnitInactiveSec=4s\nRandomizedDelaySec=1s\n"
	for _, m := range s.Hosts {
		systemd.PutFile(m, "/etc/systemd/system/elastic-etcd-maintain.timer.d/often.conf", often)
		m.Shell("sync && systemctl daemon-reload && systemctl restart elastic-etcd-maintain.timer")
	}
}

// awaitTimers waits until each host has begun another run of maintain, so that the test's pace follows the machine's.
func (s *site) awaitTimers() {
	lastRun := func(m *machine.Machine) string {
		return systemd.UnitProperty(m, maintenance, "ExecMainStartTimestampMonotonic")
	}
	before := map[*machine.Machine]string{}
	for _, m := range s.Hosts {
		before[m] = lastRun(m)
	}

	for _, m := range s.Hosts {
		m.WaitFor("a run of maintain", maintenance, func() error {
			if lastRun(m) == before[m] {
				return errors.New("none has begun")
			}
			return nil
		})
	}
}

// startPatroni returns the primary. It runs beside a replica that could take over, in the network of a fourth machine.
func (s *site) startPatroni() *cluster.Patroni {
	const files, modules = "/etc/patroni/etcd", cluster.CurrentPatroni
	m := s.Hosts[0]
	printed := m.Shell("elastic-etcd client add patroni --ignore-defects --prefix /service/ --out " + files + " " +
		cluster.PatroniVersionFlag(modules))
	_, section, _ := strings.Cut(printed, "# For patroni.yml:\n")
	section, _, _ = strings.Cut(section, "\n\n")

	lab := cluster.New(s.T)
	lab.PatroniWrapper = s.BootWithPackage().InNetwork()
	p := lab.StartPatroniWith(modules, func(dir string) string {
		for name := range strings.FieldsSeq(m.Run("ls", files)) {
			s.must(os.WriteFile(filepath.Join(dir, name), []byte(m.Run("cat", files+"/"+name)), 0o600))
		}
		return strings.ReplaceAll(section, files, dir)
	})
	s.awaitPrimary(p)

	// Patroni demotes its primary if etcd is slow, whatever the cause, so a busy machine needs longer timeouts.
	_, err := lab.TryBesidePatroni(p,
		"patronictl -c "+p.Dir()+"/patroni.yml edit-config --force --set ttl=42 --set retry_timeout=20 test")
	s.must(err)

	replica := lab.StartReplica(modules, p)
	lab.WaitFor("the replica", func(ctx context.Context) error {
		_, err := replica.TryQuery(ctx, "select count(*) from writes")
		return err
	})
	return p
}

// awaitPrimary waits until Patroni has renewed its leader key, and PostgreSQL accepts a write. It returns what a
// demotion or a failover would change.
func (s *site) awaitPrimary(p *cluster.Patroni) (primary string) {
	s.Helper()
	const query = "select pg_postmaster_start_time(), left(pg_walfile_name(pg_current_wal_lsn()), 8)"
	renewals := func() int { return strings.Count(p.Log(), "the leader with the lock") }
	before := renewals()

	s.Hosts[0].WaitFor("Patroni to have a primary", "etcd.service", func() (err error) {
		if renewals() == before {
			return errors.New("it has not renewed its leader key")
		}
		if err := p.TryWrite(s.Context()); err != nil {
			return err
		}
		primary, err = p.TryQuery(s.Context(), query)
		return err
	})
	return primary
}

// startWrites inserts rows until the result is called. Each insert must succeed.
func (s *site) startWrites(p *cluster.Patroni) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for pace := time.Tick(time.Second); ctx.Err() == nil; <-pace {
			err := p.TryWrite(ctx)
			if err != nil && ctx.Err() == nil {
				s.Errorf("a write to PostgreSQL has failed: %v", err)
				return
			}
		}
	})

	stop = func() {
		cancel()
		writer.Wait()
	}
	s.Cleanup(stop)
	return stop
}
