package maintain

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// simulation is a run of maintain on a host of a healthy cluster.
type simulation struct {
	*testing.T
	*hosttest.World
	run *Run
}

func simulate(t *testing.T, name string, voters int, test func(*simulation)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := hosttest.New(t, voters)
			r := &Run{Host: w.Host, Unit: w.Unit, Hashes: HashesNo}
			sharesObservation(t.Context(), r)
			test(&simulation{t, w, r})
		})
	})
}

// effect is what a task must do to the cluster and to systemd, how many actions it must report, and its expected
// result.
type effect struct {
	events  string
	actions int
	code    int
	err     string
}

func (s *simulation) want(want effect, err error) {
	s.Helper()
	got := effect{s.Events(), len(s.run.report.Done), exit.Code(err), fmt.Sprint(err)}
	if got.events != want.events || got.actions != want.actions || got.code != want.code || !strings.Contains(got.err, want.err) {
		s.Errorf("got %+v\nwant %+v\n%s", got, want, &s.Log)
	}
}

func (s *simulation) asItIs() {}

func (s *simulation) dryRun() { s.run.DryRun = true }

func (s *simulation) losesMember() { s.Down(2) }

func (s *simulation) cannotObserve() {
	s.Fail(hosttest.Observe, exit.Refused(errors.New("unreadable")))
}

func TestTimerRestartsEtcdAtItsAddress(t *testing.T) {
	for name, c := range map[string]struct {
		voters  int
		prepare func(*simulation)
		want    effect
	}{
		"under the lock":   {3, (*simulation).asItIs, effect{events: "reload lock restart unlock", actions: 1}},
		"a member is down": {3, (*simulation).losesMember, effect{"reload", 0, 75, "must not stop"}},
		"no quorum":        {3, func(s *simulation) { s.NoQuorum = true }, effect{"reload", 0, 75, "quorum"}},
		"two voters":       {2, (*simulation).asItIs, effect{events: "reload restart", actions: 1}},
		"a dry run":        {3, (*simulation).dryRun, effect{actions: 1}},
		"it has not moved": {3, func(s *simulation) { s.Parts.Settings.AddressToReturnTo = netip.Addr{} }, effect{}},
		"etcd is stopped":  {3, func(s *simulation) { s.Stopped() }, effect{}},
		"no unit":          {3, func(s *simulation) { s.Unit.Manager = nil }, effect{"", 0, 78, "restart etcd"}},
		"no observation":   {3, (*simulation).cannotObserve, effect{"", 0, 78, "unreadable"}},
	} {
		simulate(t, name, c.voters, func(s *simulation) {
			s.Parts.Settings.AddressToReturnTo = netip.MustParseAddr("192.0.2.101")
			c.prepare(s)
			s.want(c.want, runNamed(s.Context(), s.run, "address"))
		})
	}
}

// A host with a copy of a member's data would otherwise act in the name of that member.
func TestHostWithACopyRunsNoTask(t *testing.T) {
	simulate(t, "a clone", 3, func(s *simulation) {
		s.Disk.Running, s.Disk.MemberRemote = false, true
		s.run.Hashes, s.run.Defrag = HashesNow, &joiner.Defrag{Now: true}
		_, err := s.run.RunTasks(s.Context())
		s.want(effect{"", 0, 78, "is a copy"}, err)
		if strings.Contains(fmt.Sprint(err), "\n") {
			s.Errorf("a later task has run: %v", err)
		}
	})
}

// defragmenting is a cluster in which a defragmentation leaves only what is in use, unless it fails.
type defragmenting struct {
	defragAPI
	*simulation
	fail  func() error
	calls int
}

func (d *defragmenting) Defragment(context.Context, joiner.ID, joiner.Member) error {
	if d.calls++; d.Cluster.Lock == nil {
		d.Error("the member is defragmented without the lock")
	}
	if d.fail != nil {
		return d.fail()
	}
	d.Member(1).Details.DBSize = d.Member(1).Details.DBInUse
	return nil
}

func (d *defragmenting) DefragmentFollower(ctx context.Context, id joiner.ID, m joiner.Member) error {
	if d.Cluster.Leader == m.ID {
		d.Error("the leader is defragmented")
	}
	return d.Defragment(ctx, id, m)
}

func (d *defragmenting) Serves(context.Context, joiner.ID, joiner.Member) error { return nil }

func TestWhenAMemberIsDefragmented(t *testing.T) {
	failsWith := func(err error) func(*defragmenting) {
		return func(d *defragmenting) { d.fail = func() error { return err } }
	}

	for name, c := range map[string]struct {
		voters  int
		prepare func(*defragmenting)
		calls   int
		want    effect
	}{
		"a follower":         {3, func(*defragmenting) {}, 1, effect{events: "lock unlock", actions: 1}},
		"the leader":         {3, func(d *defragmenting) { d.Cluster.Leader = 1 }, 1, effect{events: "lock move-leader unlock", actions: 1}},
		"it is switched off": {3, func(d *defragmenting) { d.run.Defrag = nil }, 0, effect{}},
		"it is not due":      {3, func(d *defragmenting) { d.Member(1).Details.DBInUse = 190e6 }, 0, effect{}},
		"a dry run":          {3, (*defragmenting).dryRun, 0, effect{actions: 1}},
		"a member is down":   {3, (*defragmenting).losesMember, 0, effect{"", 0, 75, "the defragmentation waits"}},
		"it fails under the lock": {3, func(d *defragmenting) {
			d.On[hosttest.Lock] = func() error { d.Down(2); return nil }
		}, 0, effect{"lock unlock", 0, 75, "the defragmentation waits"}},
		"another host restarts":   {3, func(d *defragmenting) { d.Cluster.RestartLock = &joiner.Lock{Member: 2} }, 0, effect{"", 0, 75, `"n2"`}},
		"no room for the copy":    {3, func(d *defragmenting) { d.Member(1).Details.DBSize, d.Member(1).Details.DBInUse = 1<<60, 1<<58 }, 0, effect{"", 0, 75, "free"}},
		"the room is unknown":     {3, func(d *defragmenting) { d.Parts.Settings.Policy.DataDir = "/dev/null/data" }, 0, effect{"", 0, 1, "free space"}},
		"no observation":          {3, (*defragmenting).cannotObserve, 0, effect{"", 0, 78, "unreadable"}},
		"two voters":              {2, func(*defragmenting) {}, 0, effect{}},
		"two voters, on request":  {2, func(d *defragmenting) { d.run.Defrag.Now = true }, 0, effect{"", 0, 78, "consent"}},
		"one voter, with consent": {1, func(d *defragmenting) { d.run.Defrag.Despite = []joiner.Risk{joiner.RiskFewMembers} }, 1, effect{events: "lock unlock", actions: 1}},
		"etcd has not begun":      {3, failsWith(etcdapi.ErrNotBegun), 1, effect{"lock unlock", 0, 75, ""}},
		"etcd fails":              {3, failsWith(exit.Refused(errors.New("no room"))), 1, effect{"lock unlock", 0, 78, "no room"}},
	} {
		simulate(t, name, c.voters, func(s *simulation) {
			d := s.withFragmentedMember()
			c.prepare(d)
			s.want(c.want, defragment(s.Context(), s.run))
			if d.calls != c.calls {
				s.Errorf("%d defragmentations, want %d", d.calls, c.calls)
			}
		})
	}
}

// etcd keeps defragmenting when the request is canceled, so the other members must not pause yet.
func TestInterruptedDefragmentationKeepsTheLock(t *testing.T) {
	simulate(t, "interrupted", 3, func(s *simulation) {
		ctx, interrupt := context.WithCancel(s.Context())
		defer interrupt()
		s.withFragmentedMember().fail = func() error { interrupt(); return ctx.Err() }
		s.want(effect{"lock", 0, 75, "interrupted"}, defragment(ctx, s.run))
	})
}

func (s *simulation) withFragmentedMember() *defragmenting {
	if err := os.MkdirAll(filepath.Join(s.Next.Policy.DataDir, "member", "snap"), 0o700); err != nil {
		s.Fatal(err)
	}
	db := &s.Member(1).Details
	db.DBSize, db.DBInUse, db.DBQuota = 200e6, 1e6, 2e9
	d := &defragmenting{simulation: s}
	s.run.defragAPI, s.run.Defrag = d, &joiner.Defrag{}
	return d
}

func TestCertificatesAreWrittenOnlyWhenDue(t *testing.T) {
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}

	dir := filepath.Join(t.TempDir(), "tls")
	certs := &membercerts.Host{
		Dir: membercerts.Dir(dir), CAs: secret.CAs{ca}, Names: []string{"192.0.2.1"},
		Owner: account.Account{UID: os.Geteuid(), GID: os.Getegid()}, Lifetime: 24 * time.Hour,
	}
	renew := func(dryRun bool) (reported, written bool, err error) {
		r := newRun()
		r.DryRun, partsOf(r).Settings.Certs = dryRun, certs
		r.observation = func() (joiner.Observation, error) { return joiner.Observation{}, errors.New("etcd is down") }
		err = renewCertificates(t.Context(), r)
		return len(r.report.Done) > 0, certs.Dir.Certificate(membercerts.MemberFile) != nil, err
	}

	for i, step := range []struct{ dryRun, reported, written bool }{{true, true, false}, {false, true, true}, {false, false, true}} {
		if reported, written, err := renew(step.dryRun); reported != step.reported || written != step.written || err != nil {
			t.Errorf("run %d has reported: %t, written: %t, want %+v: %v", i, reported, written, step, err)
		}
	}

	certs.Dir = membercerts.Dir(filepath.Join(dir, membercerts.CAFile, "below a file"))
	if _, _, err := renew(false); exit.Code(err) != joiner.ExitNeedsHuman {
		t.Errorf("a renewal that fails must fail the unit: %v", err)
	}
}
