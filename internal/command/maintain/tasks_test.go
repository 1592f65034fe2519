package maintain

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

var errInjected = exit.NotNow(errors.New("injected failure"))

func TestWhenTheTimerReleasesTheRestartLock(t *testing.T) {
	const noProcess = 1 << 30 // above the kernel's limit
	for name, c := range map[string]struct {
		prepare func(*simulation)
		want    effect
	}{
		"its process was killed": {(*simulation).asItIs, effect{events: "unlock", actions: 1}},
		"a dry run":              {(*simulation).dryRun, effect{actions: 1}},
		"its process lives":      {func(s *simulation) { s.Cluster.RestartLock.PID = os.Getpid() }, effect{}},
		"a restart is queued":    {func(s *simulation) { s.State.Queued = true }, effect{}},
		"no unit":                {func(s *simulation) { s.Unit.Manager = nil }, effect{}},
		"the unit is unknown":    {func(s *simulation) { s.Fail(hosttest.ReadState, errInjected) }, effect{"", 0, 75, "injected"}},
		"the release fails":      {func(s *simulation) { s.Fail(hosttest.Unlock, errInjected) }, effect{"", 0, 75, "injected"}},
	} {
		simulate(t, name, 3, func(s *simulation) {
			s.Cluster.RestartLock = &joiner.Lock{Member: 1, PID: noProcess}
			c.prepare(s)
			s.want(c.want, runNamed(s.Context(), s.run, "lock"))
		})
	}
}

// downSinceKeys is a cluster that counts the changes to its records of unreachable members.
type downSinceKeys struct {
	unsupported bool
	err         error
	changes     int
}

func (s *downSinceKeys) KeepsDownRecords(context.Context, joiner.ID) bool { return !s.unsupported }

func (s *downSinceKeys) RecordDownRecord(context.Context, joiner.NewDownRecord) (bool, error) {
	s.changes++
	return s.err == nil, s.err
}

func (s *downSinceKeys) ForgetDownRecord(context.Context, joiner.ID, joiner.FoundDownRecord) error {
	s.changes++
	return s.err
}

// Member 2 is down and has no record. Member 3 is back, and its record would let another host remove it.
func TestWhenTheTimerRecordsUnreachableMembers(t *testing.T) {
	for name, c := range map[string]struct {
		api     downSinceKeys
		dryRun  bool
		changes int
		want    effect
	}{
		"all is well":         {changes: 2, want: effect{actions: 2}},
		"a dry run":           {dryRun: true, want: effect{actions: 2}},
		"no record would age": {api: downSinceKeys{unsupported: true}, changes: 1, want: effect{actions: 1}},
		"the writes fail":     {api: downSinceKeys{err: errInjected}, changes: 2, want: effect{"", 0, 75, "injected"}},
	} {
		simulate(t, name, 3, func(s *simulation) {
			s.Down(2)
			s.Cluster.DownRecords = []joiner.FoundDownRecord{{Cluster: s.Cluster.ID, Member: 3, Intact: true}}
			s.run.downSinceAPI, s.run.DryRun = &c.api, c.dryRun
			s.want(c.want, runNamed(s.Context(), s.run, "silence"))
			if c.api.changes != c.changes {
				s.Errorf("%d changes, want %d", c.api.changes, c.changes)
			}
		})
	}
}

// promoting is a systemd in which every unit is active, including the one that runs promote.
type promoting struct{ etcdunit.Manager }

func (promoting) State(context.Context, string) (generator.State, error) {
	return generator.State{Active: "active"}, nil
}

// Two runs on one host would share the membership lock.
func TestTimerLeavesALearnerToPromote(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*simulation)
		actions int
	}{
		"promote has ended": {(*simulation).asItIs, 1},
		"promote runs":      {func(s *simulation) { s.Unit.Manager = promoting{} }, 0},
	} {
		simulate(t, name, 3, func(s *simulation) {
			p := &s.Parts.Settings.Policy
			s.Member(1).Learner, s.run.DryRun, p.Size, p.Strategy = true, true, 3, joiner.Replace
			c.prepare(s)
			s.want(effect{actions: c.actions}, runNamed(s.Context(), s.run, "learner"))
		})
	}
}

// neverCompared is a cluster without a record of a comparison.
type neverCompared struct {
	hashAPI
	simulated host.Locks
}

func (c neverCompared) Claim(ctx context.Context, id joiner.ID, i *joiner.Lock) error {
	return c.simulated.Claim(ctx, id, i)
}

func (c neverCompared) Release(ctx context.Context, id joiner.ID, i joiner.Lock) error {
	return c.simulated.Release(ctx, id, i)
}

// A comparison pauses one member after the other. Here, a comparison that begins fails when it takes its lock.
func TestWhenHashesAreCompared(t *testing.T) {
	now := func(change func(*simulation)) func(*simulation) {
		return func(s *simulation) { s.run.Hashes = HashesNow; change(s) }
	}

	noQuorum := func(s *simulation) { s.NoQuorum = true }
	for name, c := range map[string]struct {
		voters  int
		prepare func(*simulation)
		begins  bool
		want    effect
	}{
		"it is due":          {3, (*simulation).asItIs, true, effect{}},
		"it is switched off": {3, func(s *simulation) { s.run.Hashes = HashesNo }, false, effect{}},
		"it was tried today": {3, func(s *simulation) {
			if err := statedir.VerdictFileOf(s.Host.Settings().HistoryDir, s.Cluster.ID, 0).Save(divergence.Verdict{Tried: time.Now()}); err != nil {
				s.Fatal(err)
			}
		}, false, effect{}},
		"no history":              {3, func(s *simulation) { s.Parts.Settings.HistoryDir = "" }, false, effect{}},
		"a dry run":               {3, (*simulation).dryRun, false, effect{actions: 1}},
		"a member is down":        {3, (*simulation).losesMember, false, effect{}},
		"no quorum":               {3, noQuorum, false, effect{}},
		"two voters":              {2, (*simulation).asItIs, false, effect{}},
		"on request":              {2, now((*simulation).asItIs), true, effect{"", 0, 75, "injected"}},
		"on request, alone":       {1, now((*simulation).asItIs), false, effect{}},
		"on request, one is down": {3, now((*simulation).losesMember), false, effect{"", 0, 75, "not compared now"}},
		"on request, no quorum":   {3, now(noQuorum), false, effect{"", 0, 75, "quorum"}},
		"on request, unreadable":  {3, now((*simulation).cannotObserve), false, effect{"", 0, 78, "unreadable"}},
	} {
		simulate(t, name, c.voters, func(s *simulation) {
			begun := false
			s.On[hosttest.Lock] = func() error { begun = true; return errInjected }
			s.run.hashAPI, s.Parts.Settings.HistoryDir, s.run.Hashes = neverCompared{simulated: s.Host.API().Locks}, s.TempDir(), HashesDaily
			c.prepare(s)
			s.want(c.want, runNamed(s.Context(), s.run, "hashes"))
			if begun != c.begins {
				s.Errorf("it has begun: %t", begun)
			}
		})
	}
}
