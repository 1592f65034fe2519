package maintenance

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestDefragOneAtATime fills most of the quota with a burst of writes, and then deletes the keys and compacts. The
// timers of three hosts fire at once. All database files must shrink, one after the other, and a client must lose no
// write.
func TestDefragOneAtATime(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.5") {
		t.Run(version, func(t *testing.T) {
			const quota = 16 << 20
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			bootstrapWithQuota(s, quota, hosts...)
			putValues(t, hosts[0], "/burst/", quota*5/8) // slow commits add free pages, which count for the quota too
			deleteAndCompact(t, s.Lab, "/burst/", hosts...)
			later := fmt.Sprintf("--defrag-hours=%d-%d", (time.Now().Hour()+2)%24, (time.Now().Hour()+23)%24)
			wantMaintainPrints(s, hosts[0], "- defragment member", "--dry-run")
			wantMaintainPrints(s, hosts[0], "Nothing to do", "--defrag=no")
			wantMaintainPrints(s, hosts[0], "Nothing to do", later)
			if size := dbSize(t, hosts[0]); size < quota/2 {
				t.Fatalf("the file has %d bytes before it is defragmented", size)
			}

			load := s.StartLoad(hosts)
			var runs []*cluster.Running
			for _, h := range hosts {
				runs = append(runs, defrag(s, h))
			}

			for i, run := range runs {
				r := run.Wait()
				if r.Code == 0 && strings.Contains(r.Stdout, "Nothing to do") {
					// If a busy member does not report its size or quota in time, the next run of the timer has to do the work.
					r = defrag(s, hosts[i]).Wait()
				}
				if r.Code != 0 || !strings.Contains(r.Stdout, "- defragment member") {
					t.Fatal(r)
				}
				if size := dbSize(t, hosts[i]); size > quota/4 {
					t.Errorf("the file of %s still has %d bytes", hosts[i].Name, size)
				}
			}

			load.Verify(hosts...)
			wantFollowersOneAtATime(s, hosts)
			wantMaintainPrints(s, hosts[0], "Nothing to do")
			s.WantExit(s.Command("hold", hosts[0], "-timeout=20s").Wait(), 0, "hold-done")
		})
	}
}

// TestDefragSlow checks that, while a defragmentation lasts, no host may stop and no spare host replaces the member,
// even if the call to etcd fails or the lease of the lock is lost. A run that is killed leaves only a lease behind.
func TestDefragSlow(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.5")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			putValues(t, hosts[0], "/data/", 1<<20)
			putValues(t, hosts[0], "/burst/", 2<<20)
			deleteAndCompact(t, s.Lab, "/burst/", hosts...)
			s.Lab.WaitSame(hosts...)
			slow := s.Lab.WaitLeader(hosts...)
			others := scenario.Without(hosts, slow)

			run, letGo := slowDefrag(s, slow)
			if r := s.RunStatus(others[0], "text", "--can-stop"); r.Code != 3 {
				t.Errorf("another host may stop: %s", r)
			}

			cutConnections(s, run)
			s.Lab.WaitFor("the call to fail", scenario.Logged(run, "the defragmentation lock is kept"))
			expireLock(s, others[0])
			s.Lab.WaitFor("the lock to be taken again", func(ctx context.Context) error { return hasKey(ctx, others[0], joiner.LockKey) })
			slow.Freeze() // it does not even replicate the log
			s.WantSameMembers(others[0], func() {
				s.Want(s.Elastic(s.Lab.Host(version), "-dead-after=1s", "-timeout=7s"), 75, "join-in-flight")
			})

			slow.Thaw()
			letGo()
			if r := run.Wait(); r.Code != 0 || !strings.Contains(r.Stdout, "- defragment member") || hasKey(t.Context(), others[0], joiner.LockKey) == nil {
				t.Fatalf("want a defragmentation and no lock, got %s", r)
			}

			run, letGo = slowDefrag(s, slow)
			_ = syscall.Kill(run.Pid(), syscall.SIGKILL)
			run.Wait()
			expireLock(s, others[0])
			s.WantWait(defrag(s, others[0], "--defrag=now"), "quorum-at-risk") // etcd is still defragmenting
			letGo()
			s.WantExit(s.Command("hold", slow).Wait(), 0, "hold-done")
			s.WantWait(defrag(s, slow, "--defrag=now"), "join-in-flight")
			if err := hasKey(t.Context(), slow, joiner.RestartLockKey); err != nil {
				t.Errorf("the operator's restart lock: %v", err)
			}
		})
	}
}

// TestDefragConsent runs maintain on Debian's etcd in a cluster of one, which is defragmented only with the operator's
// consent (--defrag-despite). maintain must ask for that consent only once.
func TestDefragConsent(t *testing.T) {
	const quota = 4 << 20
	s := scenario.New(t, 1)
	h := s.Lab.Host(scenario.DebianEtcd)
	bootstrapWithQuota(s, quota, h)
	putValues(t, h, "/burst/", quota*5/8)
	deleteAndCompact(t, s.Lab, "/burst/", h)
	history := "-history-dir=" + t.TempDir()
	for _, says := range []bool{true, false} {
		if r := wantMaintainPrints(s, h, "Nothing to do", history); strings.Contains(r.Stderr, "--defrag-despite=few-members,defect") != says {
			t.Errorf("want a request for consent: %v, got %s", says, r)
		}
	}

	if r := defrag(s, h, "--defrag=now", "--defrag-despite=few-members").Wait(); r.Code != 78 || !strings.Contains(r.Stderr, "defrag-corrupts") {
		t.Errorf("want the defect to be named, got %s", r)
	}

	wantMaintainPrints(s, h, "- defragment member", "-defrag-despite=few-members,defect", history)
	if size := dbSize(t, h); size > quota/4 {
		t.Errorf("the file still has %d bytes", size)
	}

	if r := s.Lab.Elastic("explain", history); r.Code != 0 || !strings.Contains(r.Stdout, "defragments member") {
		t.Errorf("the history lacks it: %s", r)
	}
}

// defrag starts maintain without the daily hash comparison, which would add output of its own.
func defrag(s *scenario.Scenario, h *cluster.Host, more ...string) *cluster.Running {
	s.Helper()
	return s.Command("maintain", h, append(more, "--hashes=no")...)
}

func wantMaintainPrints(s *scenario.Scenario, h *cluster.Host, prints string, more ...string) cluster.Result {
	s.Helper()
	r := defrag(s, h, more...).Wait()
	if r.Code != 0 || !strings.Contains(r.Stdout, prints) {
		s.Fatalf("want %q, got %s", prints, r)
	}
	return r
}

// slowDefrag starts a defragmentation that lasts until letGo is called: etcd cannot close its old
// file while a client is reading a snapshot of it.
func slowDefrag(s *scenario.Scenario, h *cluster.Host) (run *cluster.Running, letGo func()) {
	s.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{h.ClientURL()}, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithInitialWindowSize(1 << 16)}})
	if err != nil {
		s.Fatal(err)
	}

	s.Cleanup(func() { c.Close() })
	snapshot, err := c.Snapshot(s.Context())
	if err == nil {
		_, err = snapshot.Read(make([]byte, 1))
	}

	if err != nil {
		s.Fatal(err)
	}

	run = defrag(s, h, "--defrag=now")
	s.Lab.WaitFor("etcd to write its copy", func(context.Context) error {
		if copies, _ := filepath.Glob(filepath.Join(h.DataDir, "member/snap/db.tmp.*")); len(copies) == 0 {
			return fmt.Errorf("there is none: %s", run.Log())
		}
		return nil
	})

	return run, func() { _, _ = io.Copy(io.Discard, snapshot) } // an error ends the read, too
}

// cutConnections breaks all connections of a running command, as a proxy does when its timeout expires.
func cutConnections(s *scenario.Scenario, run *cluster.Running) {
	s.Helper()
	process, err := unix.PidfdOpen(run.Pid(), 0)
	if err != nil {
		s.Fatal(err)
	}
	defer unix.Close(process)
	for fd := 3; fd < 100; fd++ {
		if socket, err := unix.PidfdGetfd(process, fd, 0); err == nil {
			_ = unix.Shutdown(socket, unix.SHUT_RDWR) // the descriptor may not be a socket
			unix.Close(socket)
		}
	}
}

func hasKey(ctx context.Context, h *cluster.Host, key string) error {
	_, found, err := h.TryGet(ctx, key)
	if err == nil && !found {
		return fmt.Errorf("there is no key %s", key)
	}
	return err
}

// wantFollowersOneAtATime checks in the logs of etcd that each member was defragmented once, while it was a follower,
// and while no other member was being defragmented.
func wantFollowersOneAtATime(s *scenario.Scenario, hosts []*cluster.Host) {
	s.Helper()
	type event struct {
		TS  time.Time
		Msg string
	}
	var events []event
	for _, h := range hosts {
		leads := false
		for line := range strings.Lines(h.Log()) {
			var e event
			switch err := json.Unmarshal([]byte(line), &e); {
			case err != nil:
			case strings.Contains(e.Msg, " became "):
				leads = strings.Contains(e.Msg, " became leader")
			case e.Msg == "starting defragment", e.Msg == "finished defragment":
				events = append(events, e)
				if leads {
					s.Errorf("%s leads: %s", h.Name, line)
				}
			}
		}
	}

	slices.SortStableFunc(events, func(a, b event) int { return a.TS.Compare(b.TS) })
	var order strings.Builder
	for _, e := range events {
		order.WriteString(e.Msg + ". ")
	}

	if order.String() != strings.Repeat("starting defragment. finished defragment. ", len(hosts)) {
		s.Errorf("the members were not defragmented one at a time: %v", events)
	}
}

// bootstrapWithQuota starts a cluster without the token of the scenario, so the hosts get its endpoints instead.
func bootstrapWithQuota(s *scenario.Scenario, quota int, hosts ...*cluster.Host) {
	s.ListFlags = []string{scenario.EndpointsFlag(hosts), fmt.Sprint("--cluster-size=", len(hosts))}
	for _, h := range hosts {
		h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...), fmt.Sprint("--quota-backend-bytes=", quota))...)
	}
	s.Lab.WaitHealthy(len(hosts), hosts...)
}

// putValues writes about this many bytes below a prefix.
func putValues(t testing.TB, h *cluster.Host, prefix string, bytes int) {
	t.Helper()
	value := strings.Repeat("x", 64<<10)
	for n := range bytes / len(value) {
		h.Put(fmt.Sprint(prefix, n), value)
	}
}

// deleteAndCompact deletes the keys below a prefix, compacts, and waits until each member reports that most of its
// database file is free.
func deleteAndCompact(t testing.TB, lab *cluster.Lab, prefix string, hosts ...*cluster.Host) {
	t.Helper()
	c := hosts[0].Client()
	deleted, err := c.Delete(t.Context(), prefix, clientv3.WithPrefix())
	if err == nil {
		_, err = c.Put(t.Context(), "/after", "") // a compaction keeps the deletions of its own revision
	}

	if err == nil {
		_, err = c.Compact(t.Context(), deleted.Header.Revision+1, clientv3.WithCompactPhysical())
	}

	if err != nil {
		t.Fatal(err)
	}

	for _, h := range hosts {
		lab.WaitFor("the space to be free", func(ctx context.Context) error {
			if err := h.TryPut(ctx, "/after", ""); err != nil { // pages are freed by later commits
				return err
			}
			status, err := c.Status(ctx, h.ClientURL())
			if err == nil && status.DbSizeInUse > status.DbSize/2 {
				return fmt.Errorf("%d of %d bytes are in use", status.DbSizeInUse, status.DbSize)
			}
			return err
		})
	}
}

// dbSize returns the disk space that the database occupies. The length of the file would be misleading, because bbolt
// adds a hole of 16 MB at the next write.
func dbSize(t testing.TB, h *cluster.Host) int64 {
	t.Helper()
	info, err := os.Stat(filepath.Join(h.DataDir, "member/snap/db"))
	if err != nil {
		t.Fatal(err)
	}
	return info.Sys().(*syscall.Stat_t).Blocks * 512
}
