package maintenance

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

// overfills writes until the quota is exceeded. key names the key of each write.
func overfills(s *scenario.Scenario, h *cluster.Host, key func(int) string) {
	s.Helper()
	client, n := h.Client(), 0
	s.Lab.WaitFor("the alarm NOSPACE", func(ctx context.Context) error {
		for ; ; n++ {
			if _, err := client.Put(ctx, key(n), strings.Repeat("x", 50_000)); errors.Is(err, rpctypes.ErrNoSpace) {
				return nil
			} else if err != nil {
				return err
			}
		}
	})
}

// withSmallQuota starts a cluster whose snapshots go to the directory of the test.
func withSmallQuota(t *testing.T, size int, version string) (*scenario.Scenario, []*cluster.Host) {
	s, hosts := scenario.NewWithSmallQuota(t, size, version)
	s.Lab.Env = append(s.Lab.Env, "ELASTIC_ETCD_SNAPSHOT_DIR="+filepath.Join(s.Lab.Dir(), "snapshots"))
	return s, hosts
}

func oneKey(int) string { return "large" }

// from runs a command against h from a host that is not a member.
func from(s *scenario.Scenario, h *cluster.Host, args ...string) cluster.Result {
	s.Helper()
	return s.Lab.Elastic(append(args, "-endpoints="+h.ClientURL())...)
}

func wantFull(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	if err := h.TryPut(s.Context(), "small", "value"); !errors.Is(err, rpctypes.ErrNoSpace) {
		s.Fatalf("a write to a full cluster: %v", err)
	}
}

// TestNoSpace checks that one command makes a full cluster with auth accept writes again.
func TestNoSpace(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s, hosts := withSmallQuota(t, 3, version)
			h, root := hosts[0], scenario.LoginFlags(t, cluster.Root)
			run := func(args ...string) cluster.Result { return from(s, h, append(args, root...)...) }
			h.EnableAuth()
			h.Put("kept", "value")
			s.WantInOrder(run("maintain", "--nospace"), 0, "Nothing to do")
			overfills(s, h, oneKey)
			s.WantInOrder(run("status"), 4, "(alarm)", " of 2.0 MB", "elastic-etcd maintain --nospace")
			s.WantInOrder(run("metrics"), 0, "elastic_etcd_db_quota_bytes{", "} 2e+06\n", "} 2e+06\n", "} 2e+06\n")

			leader := fmt.Sprintf("defragment member %s: ", s.Lab.WaitLeader(hosts...).Name)
			steps := []string{"snapshot", "compact to", "defragment", "defragment", "move the leadership", leader, "clear the alarm"}
			rescue := []string{"maintain", "--nospace", "--assume-room"}
			s.WantInOrder(run(append(rescue, "--dry-run")...), 0, steps...)
			s.WantInOrder(from(s, h, "maintain", "--nospace"), 78, "auth")
			wantFull(s, h)
			if _, err := h.Client().Get(t.Context(), "kept", clientv3.WithRev(2)); err != nil {
				t.Fatalf("the history after a dry run: %v", err)
			}

			s.WantInOrder(run(rescue...), 0, steps...)
			s.WantInOrder(h.Elastic(append(root, "maintain", "--hashes=now")...), 0, "3 of 3 members") // at the revision of the compaction
			for _, each := range hosts {
				each.Put("after", strings.Repeat("x", 200_000))
			}

			if h.Get("kept") != "value" {
				t.Error("a key is lost")
			}
		})
	}
}

// TestNoSpaceLiveKeys follows the printed advice in a cluster of one that is full of live keys, so that a compaction
// does not help.
func TestNoSpaceLiveKeys(t *testing.T) {
	s, hosts := withSmallQuota(t, 1, scenario.VersionWithAuth(t))
	h := hosts[0]
	h.Put("/service/\x1b[2J/leader", "n1")
	var r cluster.Result
	for round := 0; r.Code == 0 && round < 10; round++ { // at first, free pages may be a tenth of the file
		overfills(s, h, func(n int) string { return fmt.Sprint("/app/events/", round, "-", n) })
		r = h.Elastic("maintain", "--nospace", "-endpoints="+h.ClientURL())
	}

	s.WantInOrder(r, 78, `"/app/": `, `"/app/events/": `, `"/service/\x1b[2J/": `, "live keys fill the quota")
	wantFull(s, h)
	if _, err := h.Client().Delete(t.Context(), "/app/events/", clientv3.WithPrefix()); err != nil {
		t.Fatal(err)
	}

	s.WantInOrder(from(s, h, "maintain", "--nospace", "--assume-room"), 0, "clear the alarm")
	h.Put("after", "the alarm")

	overfills(s, h, oneKey)
	s.RaiseCorruptAlarm(h, h.Members()[0].ID)
	s.WantInOrder(from(s, h, "maintain", "--nospace"), 78, "never clears it")
	if list, err := h.Client().AlarmList(t.Context()); err != nil || len(list.Alarms) != 2 {
		t.Errorf("the alarms: %v, %v", list, err)
	}
}

// TestNoSpaceMemberDown checks that --nospace skips a member that is down, unless this etcd has the defect by which a
// defragmentation can corrupt data.
func TestNoSpaceMemberDown(t *testing.T) {
	slots.Parallel(t)
	for _, version := range append(etcds.WithDefects(), etcds.Newest()) {
		t.Run(version, func(t *testing.T) {
			s, hosts := withSmallQuota(t, 3, version)
			h := s.Lab.WaitLeader(hosts...)
			down := hosts[(slices.Index(hosts, h)+1)%3]
			overfills(s, h, oneKey)
			down.Stop()
			warning := "is left out"
			if version != etcds.Newest() {
				s.WantInOrder(from(s, h, "maintain", "--nospace"), 75, "defrag-corrupts", down.Name)
				wantFull(s, h)
				down.Start(append(down.IdentityFlags(), scenario.SmallQuota)...)
				s.Lab.WaitHealthy(3, hosts...)
				warning = "defrag-corrupts"
			}

			s.WantInOrder(from(s, h, "maintain", "--nospace", "--assume-room"), 0, "clear the alarm", warning)
			h.Put("after", "the alarm")
		})
	}
}

// TestNoSpaceLearner follows the advice for a learner, whose database etcd does not shrink.
func TestNoSpaceLearner(t *testing.T) {
	s, hosts := withSmallQuota(t, 1, scenario.VersionWithAuth(t))
	h, learner := hosts[0], s.Lab.Host(hosts[0].Version)
	if _, err := h.TryAddLearner(t.Context(), learner.PeerURL()); err != nil {
		t.Fatal(err)
	}

	learner.Start(append(learner.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(h, learner), "--initial-cluster-state=existing", scenario.SmallQuota)...)
	h.WaitMembers("a started learner", func(list cluster.Membership) bool {
		m, _ := list.Of(learner)
		return len(m.ClientURLs) > 0
	})

	overfills(s, h, oneKey)
	s.WantInOrder(from(s, h, "maintain", "--nospace", "--assume-room"), 78, "is a learner", "run elastic-etcd leave")
	s.WantInOrder(learner.Elastic("leave"), 0)
	s.WantInOrder(from(s, h, "maintain", "--nospace", "--assume-room"), 0, "clear the alarm")
	h.Put("after", "the alarm")
}

// TestNoSpaceHostByHost follows the advice for Debian's etcd, which crashes if a defragmentation fills
// its disk: each host checks its own disk, and the last one clears the alarm.
func TestNoSpaceHostByHost(t *testing.T) {
	s, hosts := withSmallQuota(t, 3, scenario.DebianEtcd)
	overfills(s, hosts[0], oneKey)
	s.WantInOrder(from(s, hosts[0], "maintain", "--nospace"), 78, "on each of these hosts")
	for i, h := range hosts[:2] {
		s.WantInOrder(h.Elastic("maintain", "--nospace", "-endpoints="+h.ClientURL()), 78, "- defragment", "still to defragment", hosts[i+1].Name)
		if size := dbSize(t, hosts[i+1]); size < 1_000_000 {
			t.Fatalf("%s has defragmented another member, to %d bytes", h.Name, size)
		}
	}
	s.WantInOrder(hosts[2].Elastic("maintain", "--nospace", "-endpoints="+hosts[2].ClientURL()), 0, "clear the alarm")
	hosts[0].Put("after", "the alarm")
}

// TestNoSpaceKeepsHistory gets a key back that only etcd's history had before the compaction. A script that cannot save a
// snapshot still gets its cluster back.
func TestNoSpaceKeepsHistory(t *testing.T) {
	s, hosts := withSmallQuota(t, 1, scenario.VersionWithAuth(t))
	h := hosts[0]
	identity, err := agekeys.NewClassic()
	if err != nil {
		t.Fatal(err)
	}

	key := filepath.Join(s.Lab.Dir(), "backup.key")
	if err := os.WriteFile(key, []byte(identity.String()), 0o600); err != nil {
		t.Fatal(err)
	}

	s.Lab.Env = append(s.Lab.Env, "ELASTIC_ETCD_SNAPSHOT_RECIPIENT="+identity.Recipient().String())
	h.Put("/app/key", "precious")
	overfills(s, h, oneKey)
	deleted, err := h.Client().Delete(t.Context(), "/app/key")
	if err != nil {
		t.Fatal(err)
	}

	s.WantInOrder(from(s, h, "maintain", "--nospace", "--assume-room"), 0, "save the snapshot", ".db.age", "compact to")
	s.WantInOrder(from(s, h, "restore", "--keys=/app/", "--yes", "--identity="+key, fmt.Sprint("--at=", deleted.Header.Revision-1)), 0)
	if got := h.Get("/app/key"); got != "precious" {
		t.Errorf("the key has the value %q", got)
	}

	overfills(s, h, oneKey)
	s.Lab.Env = append(s.Lab.Env, "ELASTIC_ETCD_SNAPSHOT_DIR="+filepath.Join(key, "no-directory"))
	before, err := h.Client().Get(t.Context(), "large", clientv3.WithKeysOnly())
	if err != nil {
		t.Fatal(err)
	}

	s.WantInOrder(from(s, h, "maintain", "--nospace", "--assume-room"), 78, "Will be lost", "pass --yes")
	if _, err := h.Client().Get(t.Context(), "large", clientv3.WithKeysOnly(), clientv3.WithRev(before.Header.Revision-1)); err != nil {
		t.Errorf("without consent, an old revision is gone: %v", err)
	}

	s.WantInOrder(from(s, h, "maintain", "--nospace", "--assume-room", "--yes"), 0, "clear the alarm", "Will be lost")
}
