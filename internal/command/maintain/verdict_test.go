package maintain

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

// nextRun begins another run of maintain on the same host, and runs some of its tasks.
func (s *simulation) nextRun(names ...string) (err error) {
	s.run = &Run{Host: s.Host, Unit: s.Unit, Hashes: HashesNo}
	sharesObservation(s.Context(), s.run)
	for _, name := range names {
		if err = runNamed(s.Context(), s.run, name); err != nil {
			break
		}
	}
	return err
}

func (s *simulation) sharedVerdict() divergence.Verdict {
	key, _ := s.Keys.Get(s.Context(), records.Hashes.Name) // this store never fails
	return divergence.ParseVerdict(key.Value)
}

// outvotedByOthers stores what another host has found in the hashes.
func (s *simulation) outvotedByOthers(member joiner.ID) {
	now := time.Now()
	v := divergence.Verdict{Tried: now, Compared: now, Differing: []divergence.Suspect{{ID: member, IsOutvoted: true}}}
	_ = s.Keys.Put(s.Context(), etcdapi.Key{Name: records.Hashes.Name, Value: v.Value()})
}

func TestEqualSampleEndsNoVerdict(t *testing.T) {
	simulate(t, "this host's member", 3, func(s *simulation) {
		s.Parts.Settings.HistoryDir = s.TempDir()
		for _, s.Diverged = range []joiner.ID{1, 0} {
			wantError(s.T, s.nextRun("keys", "differences"), `member 1 ("n1") differs from that of the others`)
			if own := s.run.verdictFile().Read(); own.Confirmed != 1 || !s.sharedVerdict().Outvotes(1) {
				s.Errorf("the host has %+v and the cluster %+v, want the member outvoted in both", own, s.sharedVerdict())
			}
		}
	})
}

func TestClusterKeyStopsNoMember(t *testing.T) {
	simulate(t, "another host names this one", 3, func(s *simulation) {
		s.Parts.Settings.HistoryDir = s.TempDir()
		s.outvotedByOthers(1)
		s.want(effect{"", 0, 78, "differs"}, s.nextRun("keys", "repair", "differences"))
		if own := s.run.verdictFile().Read(); own.Confirmed != 0 || !own.NeedsConfirmation(1) {
			s.Errorf("the host has %+v, want a verdict that it has yet to confirm", own)
		}
	})
}

func TestLeaderThatOnlyTheHashesOutvoteIsReplaced(t *testing.T) {
	simulate(t, "beside a member that is down", 3, func(s *simulation) {
		s.Down(2)
		s.outvotedByOthers(3)
		s.want(effect{events: "move-leader", actions: 1}, s.nextRun("keys"))
		if s.Cluster.Leader != 1 {
			s.Errorf("the leader is %s, want 1", s.Cluster.Leader)
		}
	})
}

func TestRepairedMemberIsNotReported(t *testing.T) {
	simulate(t, "while the run was busy", 3, func(s *simulation) {
		s.Diverged = 2
		wantError(s.T, s.nextRun("keys"), "")
		before := s.Observation()
		s.run.observation = func() (joiner.Observation, error) { return before, nil }
		s.Member(2).ID = 7
		wantError(s.T, runNamed(s.Context(), s.run, "differences"), "")
	})
}

func TestRestartHandsNoLeadershipToAnOutvotedMember(t *testing.T) {
	for outvoted, want := range map[joiner.ID]joiner.ID{2: 3, 3: 2} {
		simulate(t, outvoted.String(), 3, func(s *simulation) {
			s.Cluster.Leader = 1
			s.outvotedByOthers(outvoted)
			_, _, err := s.Host.Run(s.Context(), func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
				return joiner.RunRestart(ctx, p, w)
			})
			if err != nil || s.Cluster.Leader != want {
				s.Errorf("the leader is %s (%v), want %s", s.Cluster.Leader, err, want)
			}
		})
	}
}

func TestRestartForNextWAL(t *testing.T) {
	for name, c := range map[string]struct {
		voters  int
		spare   int64 // the size of etcd's next WAL file
		prepare func(*simulation)
		want    effect
	}{
		"under the lock":     {3, 0, (*simulation).asItIs, effect{events: "reload lock restart unlock", actions: 1}},
		"a single member":    {1, 0, (*simulation).asItIs, effect{events: "reload restart", actions: 1}},
		"it has that file":   {3, room.WALFileSize, (*simulation).asItIs, effect{}},
		"a member is down":   {3, 0, (*simulation).losesMember, effect{"reload", 0, 75, "must not stop"}},
		"a dry run":          {3, 0, (*simulation).dryRun, effect{actions: 1}},
		"the lock is denied": {3, 0, func(s *simulation) { s.Fail(hosttest.Lock, errInjected) }, effect{"reload", 0, 75, ""}},
	} {
		simulate(t, name, c.voters, func(s *simulation) {
			spare := filepath.Join(s.Next.Policy.DataDir, "member", "wal", "1.tmp")
			wantError(s.T, os.MkdirAll(filepath.Dir(spare), 0o700), "")
			wantError(s.T, os.WriteFile(spare, nil, 0o600), "")
			wantError(s.T, os.Truncate(spare, c.spare), "")
			wantError(s.T, os.Chtimes(spare, time.Time{}, time.Now().Add(-time.Minute)), "")
			c.prepare(s)
			s.want(c.want, runNamed(s.Context(), s.run, "wal"))
		})
	}
}
