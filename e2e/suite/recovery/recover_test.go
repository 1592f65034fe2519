package recovery

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// recoverRounds is the number of rounds of TestRecover ("make recover").
const recoverRounds = "ELASTIC_ETCD_RECOVER_ROUNDS"

// TestRecover kills a majority of a cluster's members while clients write, and recovers it from the survivor with the
// newest log. All acknowledged writes that are in the WAL of any survivor must be there afterwards. For comparison, the
// test also starts the same data with etcd's --force-new-cluster, and chooses a survivor by the rules of other tools.
// Both may lose some of these writes. In some rounds fresh hosts join.
//
// The rounds differ in the version of etcd and in the number of members. Of five members, two survive, and one of them
// lags. In every other round a second client reads and writes until the end, and its history is checked. Without that
// client, no other write follows the last one, which --force-new-cluster then loses.
func TestRecover(t *testing.T) {
	slots.Parallel(t)
	rounds, _ := strconv.Atoi(os.Getenv(recoverRounds))
	versions := []string{"3.6", "3.4", "3.7", "3.5"}
	var all losses
	t.Run("rounds", func(t *testing.T) {
		for round := range max(rounds, 1) {
			version, size := versions[round/2%4], 3+2*(round/8%2)
			t.Run(fmt.Sprintf("%d/%s/%d members", round, version, size), func(t *testing.T) {
				slots.Parallel(t)
				s := newRoundScenario(t, size)
				l := killMajority(s, round%2 == 0, s.Lab.Hosts(size, version))
				all.add(compared(l))
				if round%17 == 0 { // so that each version and size is covered
					grown(l)
				}
				checked(l)
			})
		}
	})

	t.Logf("%d rounds: %s", max(rounds, 1), &all)
	if rounds >= 100 && (all.forced == 0 || all.byCommit == 0 || all.byRevision == 0) {
		t.Error("the others lost nothing: the rounds do not show what they are for")
	}
}

// losses counts the acknowledged writes that are in the WAL of a survivor, but that methods other than recover apply
// lose.
type losses struct {
	mu                           sync.Mutex
	held                         int // all of these writes
	forced, byCommit, byRevision int
}

func (all *losses) add(l *losses) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.held += l.held
	all.forced += l.forced
	all.byCommit += l.byCommit
	all.byRevision += l.byRevision
}

func (all *losses) String() string {
	return fmt.Sprintf("%d acknowledged writes in the WAL of a survivor: 0 are lost, %d with --force-new-cluster, and up to %d and %d with the survivor that has the greatest commit index or revision",
		all.held, all.forced, all.byCommit, all.byRevision)
}

// compared recovers the cluster, which must lose no write. It returns what the other methods would lose.
func compared(l *scenario.QuorumLoss) *losses {
	l.Helper()
	lost := &losses{held: len(l.InWAL)}
	plan := l.MakePlan()
	if plan.Chosen.Name != l.Survivor.Name {
		l.Fatalf("the plan has chosen %s, want %s: %+v", plan.Chosen.Name, l.Survivor.Name, plan)
	}

	lost.byCommit = lostBy(l, func(s recovery.Survivor) uint64 { return s.Commit })
	lost.byRevision = lostBy(l, func(s recovery.Survivor) uint64 { return storedRevision(l.T, s.DataDir) })
	l.WantApplied(l.Recover())
	if l.Load != nil {
		l.Load.Use(l.Survivors[:1])
	}

	if missing := missingWrites(l, l.Survivor); len(missing) > 0 {
		l.Fatalf("%d of %d acknowledged writes are lost: %q", len(missing), len(l.InWAL), missing)
	}

	forced := afterForceNewCluster(l)
	lost.forced = len(missingWrites(l, forced))
	forced.Kill()
	l.Logf("%s", lost)
	return lost
}

// lostBy returns how many writes are missing on the survivor with the greatest rank, even if its whole log is kept.
// Such a rule cannot distinguish survivors of equal rank, so the worst of them is used.
func lostBy(l *scenario.QuorumLoss, rank func(recovery.Survivor) uint64) (lost int) {
	l.Helper()
	best := uint64(0)
	for _, h := range l.Survivors {
		s := l.RecoveryPlan.Survivors[slices.IndexFunc(l.RecoveryPlan.Survivors, func(s recovery.Survivor) bool { return s.Name == h.Name })]
		of, lacks := rank(s), len(l.InWAL)-len(inWAL(l, h))
		switch {
		case of > best:
			best, lost = of, lacks
		case of == best:
			lost = max(lost, lacks)
		}
	}

	return lost
}

// storedRevision returns the revision of the database on a disk. etcd writes it to the disk
// about every 100 ms.
func storedRevision(t *testing.T, dataDir string) uint64 {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dataDir, "member/snap/db"))
	if err != nil {
		t.Fatal(err)
	}

	db, err := bolt.Open(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		t.Fatal(err)
	}

	key, err := db.LastKey("key")
	if err != nil {
		t.Fatal(err)
	}

	if len(key) < 8 { // no write was stored yet
		return 0
	}

	return binary.BigEndian.Uint64(key)
}

// newRoundScenario is like scenario.New, but does not mark the test as parallel, so that rounds can run one after the
// other.
func newRoundScenario(t *testing.T, size int) *scenario.Scenario {
	t.Helper()
	return scenario.NewIn(t, cluster.New(t), size)
}

// killMajority bootstraps a cluster, and kills all its members after some writes. The survivor has all acknowledged
// writes, because only a bare quorum is running. If loaded is true, another client reads and writes all the time.
func killMajority(s *scenario.Scenario, loaded bool, hosts []*cluster.Host) *scenario.QuorumLoss {
	s.Helper()
	s.Bootstrap(hosts...)
	leader, most := s.Lab.WaitLeader(hosts...), len(hosts)/2
	followers := scenario.Without(hosts, leader)
	l := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: followers[0], Survivors: followers[:most]}
	if loaded {
		l.Load = s.StartLoad([]*cluster.Host{leader, l.Survivor})
	}

	followers[most].Freeze()
	write(l, leader, 30)
	for _, lagging := range l.Survivors[1:] {
		lag(l, lagging)
	}

	write(l, leader, []int{1, 1, 5, 25}[rand.IntN(4)])
	killAll(l, leader)
	if l.Load != nil {
		l.Load.Use([]*cluster.Host{leader}) // until the survivor accepts writes
	}

	for _, h := range l.Survivors {
		l.InWAL = append(l.InWAL, inWAL(l, h)...)
	}

	slices.Sort(l.InWAL)
	if l.InWAL = slices.Compact(l.InWAL); len(l.InWAL) < 20 {
		s.Fatalf("the WALs have only %d of %d acknowledged writes", len(l.InWAL), len(l.Acked))
	}

	return l
}

// lag freezes a follower. If there is no other client, it first waits until the follower's database is up to date. The
// survivor's database, in contrast, will be some writes behind its log.
func lag(l *scenario.QuorumLoss, h *cluster.Host) {
	l.Helper()
	if l.Load == nil {
		l.Lab.WaitFor("the database", func(context.Context) error {
			if len(l.Acked) > len(stored(l, h, "member/snap/db")) {
				return errors.New("it lacks writes")
			}
			return nil
		})
	}
	h.Freeze()
}

// killAll kills all members, the leader and the survivor at the same moment. Otherwise the survivor would campaign
// after losing its leader, and write to its WAL how far the log was committed.
func killAll(l *scenario.QuorumLoss, leader *cluster.Host) {
	l.Helper()
	for _, h := range []*cluster.Host{leader, l.Survivor} {
		if err := syscall.Kill(h.Etcd().Pid(), syscall.SIGKILL); err != nil {
			l.Fatal(err)
		}
	}
	for _, h := range l.Hosts {
		h.Kill()
	}
}

// write writes keys one after the other, each once.
func write(l *scenario.QuorumLoss, to *cluster.Host, n int) {
	l.Helper()
	store, err := to.Store()
	if err != nil {
		l.Fatal(err)
	}
	defer store.Close()

	for range n {
		key := fmt.Sprintf("acknowledged-%04d", l.Writes)
		l.Writes++
		if store.Put(l.Context(), key, "value") == nil {
			l.Acked = append(l.Acked, key)
		}
	}
}

// inWAL returns the acknowledged writes that the WAL of a host has.
func inWAL(l *scenario.QuorumLoss, h *cluster.Host) []string {
	l.Helper()
	return stored(l, h, "member/wal/*.wal")
}

// stored returns the acknowledged writes that some files of a host have.
func stored(l *scenario.QuorumLoss, h *cluster.Host, pattern string) (keys []string) {
	l.Helper()
	files, err := filepath.Glob(filepath.Join(h.DataDir, pattern))
	if err != nil || len(files) == 0 {
		l.Fatalf("%s has %q, %v", h.Name, files, err)
	}

	var all []byte
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			l.Fatal(err)
		}
		all = append(all, bytes.TrimRight(b, "\x00")...) // etcd allocates 64 MB at once
	}

	return filter.Keep(l.Acked, func(key string) bool { return bytes.Contains(all, []byte(key)) })
}

// missingWrites returns the acknowledged writes of the WALs that a host does not have.
func missingWrites(l *scenario.QuorumLoss, h *cluster.Host) (keys []string) {
	l.Helper()
	store, err := h.Store()
	if err != nil {
		l.Fatal(err)
	}
	defer store.Close()

	for _, key := range l.InWAL {
		l.Lab.WaitFor("a read", func(ctx context.Context) error {
			_, found, err := store.Get(ctx, key)
			if err == nil && !found {
				keys = append(keys, key)
			}
			return err
		})
	}

	return keys
}

// afterForceNewCluster starts an etcd with --force-new-cluster on the copy that recover apply made.
func afterForceNewCluster(l *scenario.QuorumLoss) *cluster.Host {
	l.Helper()
	copies, err := filepath.Glob(filepath.Join(l.Survivor.DataDir, "member.before-recovery-*"))
	if err != nil || len(copies) != 1 {
		l.Fatalf("copies %q, %v", copies, err)
	}
	h := l.Lab.Host(l.Survivor.Version)
	if err := errors.Join(os.Mkdir(h.DataDir, 0o700), os.Rename(copies[0], filepath.Join(h.DataDir, "member"))); err != nil {
		l.Fatal(err)
	}
	h.Start(append(h.IdentityFlags(), "--force-new-cluster")...)
	l.Lab.WaitFor("the forced start", func(ctx context.Context) error { _, err := h.TryMembership(ctx); return err })
	return h
}

// grown lets fresh hosts join the recovered cluster until it has its original size, and checks it.
func grown(l *scenario.QuorumLoss) {
	l.Helper()
	members := []*cluster.Host{l.Survivor}
	wantMissing(l, len(l.Hosts)-1)
	for len(members) < len(l.Hosts) {
		fresh := l.Lab.Host(l.Survivor.Version)
		l.Boot("join-listed", fresh)
		l.WantPromoted(l.Promote(fresh))
		members = append(members, fresh)
		l.Lab.WaitHealthy(len(members), members...)
	}
	l.Lab.WaitSame(members...)
	l.WantSuccess(verify(l))
}

// checked checks the history of the other client, if there is one.
func checked(l *scenario.QuorumLoss) {
	l.Helper()
	if l.Load != nil {
		l.Load.Verify(l.Survivor)
	}
}

func verify(l *scenario.QuorumLoss) cluster.Result {
	l.Helper()
	return l.Lab.Elastic(slices.Concat([]string{"recover", "verify"}, l.Survivor.IdentityFlags(), l.Flags(l.Survivor), []string{l.PlanFile})...)
}

func wantMissing(l *scenario.QuorumLoss, n int) {
	l.Helper()
	if r := verify(l); r.Code != 75 || !strings.Contains(r.Stderr, fmt.Sprintf("%d of %d voters are missing", n, len(l.Hosts))) {
		l.Fatalf("want %d missing voters, got %s", n, r)
	}
}
