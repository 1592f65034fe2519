package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestRecoverJumps recovers a cluster with auth from a survivor whose raft term is behind. Some transactions that
// compare revisions are only in the survivor's log, not in its database. They must keep their outcome, and no revision,
// index or term that a client has seen may go backwards. Then the cluster grows, and is lost and recovered again.
func TestRecoverJumps(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := newRoundScenario(t, 3)
			hosts, root := s.Lab.Hosts(3, version), scenario.LoginFlags(t, cluster.Root)
			s.Bootstrap(hosts...)
			h := hosts[0]
			h.EnableAuth()
			h.Put(joiner.LockKey, "a hold")
			h.Put(joiner.RestartLockKey, "a hold")
			h.Put(joiner.PendingJoinKey, "a join")
			h.Stop()
			h.StartWith(s.Outputs[h], "--backend-batch-interval=1h")
			s.Lab.WaitHealthy(3, hosts...)
			counts(s, h, 20)
			h.Kill()
			if stored := storedRevision(t, h.DataDir); stored > 10 {
				t.Fatalf("the database has revision %d: the transactions are not in the log alone", stored)
			}

			elects(s, hosts[1:])
			seen := remembered(s, hosts[1])
			recoveredFrom(s, h, hosts, root, nil)
			wantCounted(s, h, 20)
			wantAbove(s, h, seen)
			wantNoLocks(s, h)

			again := grownTo(s, 3, h, root)
			h.Kill()
			s.Boot(scenario.ResumeReasons, h, root...)
			s.Lab.WaitHealthy(3, again...)
			again[1].Kill()
			s.Lab.WaitLeader(h, again[2])
			counts(s, h, 5)
			seen = remembered(s, h)
			recoveredFrom(s, again[1], again, root, nil)
			wantCounted(s, again[1], 20)
			wantAbove(s, again[1], seen)
			wantBarred(s, again[1], 4)
		})
	}
}

// TestRestoreJumps restores one snapshot twice while a client is logged in. Then a host joins.
func TestRestoreJumps(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), restorable...) {
		t.Run(version, func(t *testing.T) {
			d, root := smallDisaster(t, version), scenario.LoginFlags(t, cluster.Root)
			h := d.hosts[0]
			h.EnableAuth()
			h.Put(joiner.LockKey, "a hold")
			h.Put(joiner.RestartLockKey, "a hold")
			counts(d.Scenario, h, 5)
			ok(d.Scenario, d.Lab.Elastic(d.SnapshotArgs(h, d.snapshot, root...)...))
			for range 2 {
				counts(d.Scenario, h, 20)
				seen := remembered(d.Scenario, h)
				d.restoredAgain()
				wantCounted(d.Scenario, h, 5)
				wantAbove(d.Scenario, h, seen)
				wantNoLocks(d.Scenario, h)
			}

			d.ListFlags = []string{"-endpoints=" + h.ClientURL(), "-cluster-size=2"}
			d.Lab.WaitSame(grownTo(d.Scenario, 2, h, root)...)
		})
	}
}

// TestJoinIdleAfterJump checks that the etcd of a new member starts although nobody writes to the cluster. Under
// systemd, promote runs only after that start. A start hangs if the member's own publish request reaches it as part of
// the raft snapshot, which is the usual case with etcd 3.6.
func TestJoinIdleAfterJump(t *testing.T) {
	slots.Parallel(t)
	d := smallDisaster(t, "3.6")
	h := d.hosts[0]
	ok(d.Scenario, d.Lab.Elastic(d.SnapshotArgs(h, d.snapshot)...))
	d.restoredAgain()
	d.ListFlags = []string{"-endpoints=" + h.ClientURL(), "-cluster-size=2"}
	fresh := d.Lab.Host(h.Version)
	d.Boot("join-listed", fresh)
	// Wait for less than two minutes: after that the membership lock expires, which also writes a raft entry.
	d.Lab.WaitForWithin(90*time.Second, "the new member to serve clients", func(ctx context.Context) error {
		_, err := fresh.Client().Get(ctx, counter, clientv3.WithSerializable())
		return err
	})
}

// TestRestoreBump checks that the revision increases by the number that the operator passes to --bump-revision. The
// raft index and the term jump in any case.
func TestRestoreBump(t *testing.T) {
	slots.Parallel(t)
	d := smallDisaster(t, "3.6")
	h := d.hosts[0]
	counts(d.Scenario, h, 5)
	ok(d.Scenario, d.Lab.Elastic(d.SnapshotArgs(h, d.snapshot)...))
	saved := h.Revision()
	for _, bump := range []int64{0, 1000} {
		d.restoredAgain(fmt.Sprint("--bump-revision=", bump))
		_, err := h.Client().Get(d.Context(), counter, clientv3.WithRev(saved-1))
		const marker = 1
		if now := remembered(d.Scenario, h); now.revision != saved+bump+marker || now.term < 1e9 || errors.Is(err, rpctypes.ErrCompacted) != (bump > 0) {
			t.Errorf("--bump-revision=%d after revision %d: %+v, an old revision: %v", bump, saved, now, err)
		}
	}
}

// TestRestoreAfterLongJump restores a snapshot again after a jump as far as that of earlier releases. The revision must
// not go back, whichever trace of that jump the host has.
func TestRestoreAfterLongJump(t *testing.T) {
	slots.Parallel(t)
	d := smallDisaster(t, "3.6")
	h := d.hosts[0]
	ok(d.Scenario, d.Lab.Elastic(d.SnapshotArgs(h, d.snapshot)...))
	dir := d.snapshot
	saved, err := filepath.Glob(dir + "/etcd-*.db")
	if len(saved) == 0 {
		t.Fatalf("%s has no snapshot: %v", dir, err)
	}
	d.snapshot = slices.Max(saved) // a name begins with its time

	d.restoredAgain(fmt.Sprint("--bump-revision=", time.Since(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)).Microseconds()))
	for _, trace := range []string{"data", "archive", "later snapshot"} {
		seen, remove := h.Revision(), ""
		switch trace {
		case "archive":
			remove = filepath.Join(h.DataDir, "member")
		case "later snapshot":
			ok(d.Scenario, d.Lab.Elastic(d.SnapshotArgs(h, dir)...))
			remove = h.DataDir
		}
		h.Kill()
		if err := os.RemoveAll(remove); err != nil {
			t.Fatal(err)
		}
		if r := d.restoredAgain(); h.Revision() <= seen || !strings.Contains(r.Stderr, "more than 14 digits") {
			t.Errorf("with the %s: revision %d after %d: %s", trace, h.Revision(), seen, r)
		}
	}
}

// TestRevisionInLua passes the revision after a restore and after a recovery through lua-cjson, as APISIX does.
func TestRevisionInLua(t *testing.T) {
	need.Programs(t, "lua-cjson", "lua5.1")
	slots.Parallel(t)
	d := smallDisaster(t, "3.6")
	h := d.hosts[0]
	wantExact := func(after string) {
		revision := fmt.Sprint(h.Revision())
		out, err := exec.Command("lua5.1", "-e", `io.write(require("cjson").encode(tonumber("`+revision+`")))`).CombinedOutput()
		if err != nil || string(out) != revision {
			t.Errorf("after %s, lua-cjson sends revision %s as %s, %v", after, revision, out, err)
		}
	}

	ok(d.Scenario, d.Lab.Elastic(d.SnapshotArgs(h, d.snapshot)...))
	d.restoredAgain()
	wantExact("a restore")
	d.ListFlags = []string{"-endpoints=" + h.ClientURL(), "-cluster-size=2"}
	recoveredFrom(d.Scenario, h, grownTo(d.Scenario, 2, h, nil), nil, nil)
	wantExact("a recovery")
}

// restorable are the minor versions whose snapshots the etcdutl of the tests can restore.
var restorable = []string{"3.4", "3.5", "3.6"}

// smallDisaster returns a disaster whose cluster has one member.
func smallDisaster(t *testing.T, version string) *disaster {
	t.Helper()
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}
	s := newRoundScenario(t, 1)
	d := &disaster{Scenario: s, hosts: s.Lab.Hosts(1, version), util: util, snapshot: t.TempDir()}
	s.Bootstrap(d.hosts...)
	return d
}

func ok(s *scenario.Scenario, r cluster.Result) {
	s.Helper()
	if r.Code != 0 {
		s.Fatalf("got %s", r)
	}
}

// restoredAgain kills the first member, restores the snapshot there, and starts a plain etcd.
func (d *disaster) restoredAgain(more ...string) cluster.Result {
	d.Helper()
	h := d.hosts[0]
	if h.Running() {
		h.Kill()
	}
	r := d.Command("restore", h, slices.Concat(more, []string{"--yes", "--etcdutl=" + d.util, d.snapshot})...).Wait()
	d.WantExit(r, 0, "restore-done")
	h.Start(h.IdentityFlags()...)
	d.Lab.WaitHealthy(1, h)
	return r
}

// recoveredFrom kills all hosts, and recovers the cluster from one. It returns the result of recover apply.
func recoveredFrom(s *scenario.Scenario, h *cluster.Host, hosts []*cluster.Host, flags, ofEtcd []string) cluster.Result {
	s.Helper()
	for _, h := range hosts {
		if h.Running() {
			h.Kill()
		}
	}

	l := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: h, Survivors: []*cluster.Host{h}}
	l.MakePlan()
	run := l.Apply(h, append(slices.Clip(flags), l.ConfirmFlag())...)
	l.WaitRecorded(run)
	h.StartWith(decided(l), ofEtcd...)
	r := run.Wait()
	l.WantApplied(r)
	return r
}

// grownTo lets fresh hosts join a cluster of one.
func grownTo(s *scenario.Scenario, size int, first *cluster.Host, flags []string) []*cluster.Host {
	s.Helper()
	members, flags := []*cluster.Host{first}, append(slices.Clip(flags), "-endpoints="+first.ClientURL())
	for len(members) < size {
		fresh := s.Lab.Host(first.Version)
		s.Boot("join-listed", fresh, flags...)
		s.WantPromoted(s.Promote(fresh, flags...))
		members = append(members, fresh)
		s.Lab.WaitHealthy(len(members), members...)
	}
	return members
}

const counter = "counter"

// counts increments the counter n times, each time in a transaction that requires the revision it read last. It also
// tries to overwrite the counter under a condition that is false only at the original revisions, so a replay at other
// revisions would corrupt the counter.
func counts(s *scenario.Scenario, h *cluster.Host, n int) {
	s.Helper()
	client := h.Client()
	first, revision := count(s, client)
	when := func(result string, value string) (succeeded bool, err error) {
		done, err := client.Txn(s.Context()).If(clientv3.Compare(clientv3.ModRevision(counter), result, revision)).Then(clientv3.OpPut(counter, value)).Commit()
		return err == nil && done.Succeeded, err
	}

	for value := first + 1; value <= first+n; value++ {
		// A request that fails because of an election may still take effect, so the counter is read again.
		s.Lab.WaitFor("the counter to rise", func(context.Context) error {
			_, err := when("=", strconv.Itoa(value))
			return err
		})
		var got int
		if got, revision = count(s, client); got != value {
			s.Fatalf("the counter is %d at revision %d, want %d", got, revision, value)
		}
		s.Lab.WaitFor("a comparison", func(context.Context) error {
			spoiled, err := when(">", "spoiled")
			if spoiled {
				s.Fatalf("the revision of the counter is above %d", revision)
			}
			return err
		})
	}
}

// count returns the counter and its revision.
func count(s *scenario.Scenario, client *clientv3.Client) (value int, revision int64) {
	s.Helper()
	s.Lab.WaitFor("the counter", func(ctx context.Context) error {
		got, err := client.Get(ctx, counter)
		if err == nil && len(got.Kvs) > 0 {
			value, _ = strconv.Atoi(string(got.Kvs[0].Value))
			revision = got.Kvs[0].ModRevision
		}
		return err
	})
	return value, revision
}

func wantCounted(s *scenario.Scenario, h *cluster.Host, n int) {
	s.Helper()
	if got := h.Get(counter); got != strconv.Itoa(n) {
		s.Fatalf("the counter is %q, want %d", got, n)
	}
}

// elects transfers the leadership back and forth between two members, so that the term rises.
func elects(s *scenario.Scenario, two []*cluster.Host) {
	s.Helper()
	for range 4 {
		s.TransferLeadership(two)
	}
	counts(s, two[0], 3)
}

// clientMemory is what a client has last seen of a cluster.
type clientMemory struct {
	revision    int64
	index, term uint64
	token       string // "" without auth
}

func remembered(s *scenario.Scenario, h *cluster.Host) clientMemory {
	s.Helper()
	client := h.Client()
	login, err := client.Authenticate(s.Context(), cluster.Root.Name, cluster.Root.Password)
	if err != nil && !errors.Is(err, rpctypes.ErrAuthNotEnabled) {
		s.Fatal(err)
	}
	status, err := client.Status(s.Context(), h.ClientURL())
	if err != nil {
		s.Fatal(err)
	}
	return clientMemory{h.Revision(), status.RaftIndex, status.RaftTerm, (*pb.AuthenticateResponse)(login).GetToken()}
}

// wantAbove checks that the revision, the index and the term are above what a client has seen, and that the client's
// watch and auth token are rejected immediately, so that it starts over.
func wantAbove(s *scenario.Scenario, h *cluster.Host, seen clientMemory) {
	s.Helper()
	if now := remembered(s, h); now.revision <= seen.revision || now.index <= seen.index || now.term <= seen.term {
		s.Errorf("a client has seen %+v, and now sees %+v", seen, now)
	}

	ctx, stop := context.WithTimeout(s.Context(), time.Minute)
	defer stop()
	if answer := <-h.Client().Watch(ctx, counter, clientv3.WithRev(seen.revision+1)); !errors.Is(answer.Err(), rpctypes.ErrCompacted) {
		s.Errorf("a watch from revision %d: %v, %d events", seen.revision+1, answer.Err(), len(answer.Events))
	}

	conn, err := grpc.NewClient(h.ClientURL()[len("http://"):], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		s.Fatal(err)
	}
	defer conn.Close()

	_, err = pb.NewKVClient(conn).Range(metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, seen.token), &pb.RangeRequest{Key: []byte(counter)})
	if !errors.Is(rpctypes.Error(err), rpctypes.ErrInvalidAuthToken) {
		s.Errorf("a request with the old token: %v", err)
	}
}

func wantNoLocks(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	for _, key := range []string{joiner.LockKey, joiner.PendingJoinKey, joiner.RestartLockKey} {
		if _, found, err := h.TryGet(s.Context(), key); found || err != nil {
			s.Errorf("the key %s is still there, %v", key, err)
		}
	}
}

// wantBarred checks how many members the recovery markers of a cluster exclude.
func wantBarred(s *scenario.Scenario, h *cluster.Host, n int) {
	s.Helper()
	markers, err := h.Client().Get(s.Context(), joiner.RecoveryMarkerKey, clientv3.WithRange(joiner.RestoredKeysEnd), clientv3.WithSerializable())
	if err != nil {
		s.Fatal(err)
	}
	var barred []joiner.ID
	for _, kv := range markers.Kvs {
		barred = append(barred, joiner.ParseRecoveryMarker(kv.Value).Barred...)
	}
	if len(barred) != n {
		s.Errorf("the recovery markers exclude %v, want %d members", barred, n)
	}
}
