package recovery

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/command/restorekeys"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// keysSite is a cluster with auth, whose keys are restored from a machine that has only its secret.
type keysSite struct {
	*scenario.SecretCluster
	admin   *clientv3.Client
	backups string
}

func newKeysSite(t *testing.T, version string, etcdFlags ...string) *keysSite {
	s := &keysSite{SecretCluster: scenario.NewSecretCluster(t, 1, version), backups: t.TempDir()}
	s.Lab.Env = append(s.Lab.Env, "ELASTIC_ETCD_SNAPSHOT_DIR="+s.backups)
	s.Bootstrap(etcdFlags...)
	s.AddClient(s.Hosts[0], "app", "--prefix=/app/", "--no-password")
	s.WantAuth(true)
	s.admin = s.Admin(s.Hosts[0])
	return s
}

func (s *keysSite) must(_ any, err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *keysSite) put(key, value string, options ...clientv3.OpOption) {
	s.Helper()
	s.must(s.admin.Put(s.Context(), key, value, options...))
}

func (s *keysSite) deletePrefix(prefix string) {
	s.Helper()
	s.must(s.admin.Delete(s.Context(), prefix, clientv3.WithPrefix()))
}

func (s *keysSite) state() (values map[string]string, revision int64) {
	s.Helper()
	found, err := s.admin.Get(s.Context(), "/", clientv3.WithPrefix())
	s.must(found, err)
	values = map[string]string{}
	for _, kv := range found.Kvs {
		values[string(kv.Key)] = string(kv.Value)
	}
	return values, found.Header.Revision
}

func (s *keysSite) wantState(want map[string]string) {
	s.Helper()
	if got, _ := s.state(); !maps.Equal(got, want) {
		s.Fatalf("the keys are\n%.20q, want\n%.20q", got, want)
	}
}

func (s *keysSite) compact() {
	s.Helper()
	_, revision := s.state()
	s.must(s.admin.Compact(s.Context(), revision))
}

func (s *keysSite) save() (file string) {
	s.Helper()
	return strings.TrimSpace(s.Want(s.RunElastic(s.Hosts[0], "snapshot", "save", "--dir="+s.backups), 0).Stdout)
}

func (s *keysSite) restore(args ...string) cluster.Result {
	s.Helper()
	return s.RunElastic(nil, append([]string{"restore"}, args...)...)
}

// runPrinted runs the command that a restore has printed for a purpose.
func (s *keysSite) runPrinted(r cluster.Result, purpose string) cluster.Result {
	s.Helper()
	command := regexp.MustCompile(`To ` + purpose + `.*, run:\n(.*)`).FindStringSubmatch(r.Stderr)
	if command == nil {
		s.Fatalf("there is no command to %s: %s", purpose, r)
	}
	if purpose == "undo" {
		if strings.Contains(command[1], "--yes") {
			s.Fatalf("the undo does not ask: %s", command[1])
		}
		command[1] += " --yes"
	}
	return s.Hosts[0].Shell(command[1]).Wait()
}

func TestRestoreKeys(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.4") {
		t.Run(version, func(t *testing.T) { restoreAndUndoKeys(newKeysSite(t, version)) })
	}
}

func restoreAndUndoKeys(s *keysSite) {
	const binary = "/app/gone\xff\x1b"
	lease, err := s.admin.Grant(s.Context(), 3600)
	s.must(lease, err)
	for _, key := range []string{"/app/same", "/app/changed", "/app/gone", binary, "/other"} {
		s.put(key, "old")
	}

	s.put("/app/gone-lock", "old", clientv3.WithLease(lease.ID))
	_, good := s.state()
	s.deletePrefix("/app/gone")
	for _, key := range []string{"/app/changed", "/app/newer", "/other"} {
		s.put(key, "new")
	}

	s.save()
	s.compact()
	broken, revision := s.state()

	at := fmt.Sprint("--at=", good)
	s.Want(s.restore("--keys=/app/gone"), 78, "there was no key", "--at")
	s.Want(s.restore("--keys=/app/", "--at=999999"), 78, "has not reached")
	s.Want(s.restore("--keys=/app/", at), 78, "--yes", `"/app/gone\xff\x1b"`,
		"2 keys to create, 1 key to update, 2 keys to skip")
	var dry restorekeys.Report
	s.must(nil, json.Unmarshal([]byte(s.Want(s.restore("--keys=/app/gone\xff", at, "--dry-run", "--yes", "-o=json"), 0).Stdout), &dry))
	if len(dry.Changes) != 1 || string(dry.Changes[0].Binary) != binary {
		s.Errorf("the dry run reports %+v", dry)
	}

	ctx, cancel := context.WithTimeout(s.Context(), 5*time.Minute)
	defer cancel()
	watch := s.admin.Watch(ctx, "/", clientv3.WithPrefix(), clientv3.WithRev(revision+1))
	r := s.Want(s.restore("--keys", "/app/", "--at", fmt.Sprint(good), "--delete", "--yes"), 0, "Restored 4 keys")
	s.wantState(map[string]string{"/app/same": "old", "/app/changed": "old", "/app/gone": "old", binary: "old", "/other": "new"})
	if events := (<-watch).Events; len(events) != 4 || events[3].Kv.ModRevision != revision+1 {
		s.Errorf("want four events in the first revision after the dry runs, got %v", events)
	}

	if strings.Contains(r.Stderr, "another") {
		s.Errorf("the cluster's own snapshot caused a warning: %s", r)
	}

	for key, value := range map[string]string{"/app/gone": "old", "/app/same": "later", "/app/latest": "later"} {
		s.put(key, value)
		broken[key] = value
	}

	restored, _ := s.state()
	undo := s.Want(s.runPrinted(r, "undo"), 0, "(another client has written it in the meantime)\n  /app/gone\n")
	s.wantState(broken)
	s.Want(s.runPrinted(r, "undo"), 0, "Nothing was changed")
	s.save()
	s.compact()
	s.Want(s.runPrinted(undo, "undo"), 0, "read from a snapshot")
	s.wantState(restored)
}

// TestLogReadsTheRunningEtcd has more revisions than etcd sends to a watcher at once.
func TestLogReadsTheRunningEtcd(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.4") {
		t.Run(version, func(t *testing.T) { findARecentDeletion(newKeysSite(t, version, "--unsafe-no-fsync")) })
	}
}

func findARecentDeletion(s *keysSite) {
	const count = 3100
	onHost := func(args ...string) cluster.Result {
		return s.RunElastic(s.Hosts[0], append([]string{"snapshot"}, args...)...)
	}

	lease, err := s.admin.Grant(s.Context(), 3600)
	s.must(lease, err)
	s.put("/app/lock", "held", clientv3.WithLease(lease.ID))
	s.Want(onHost("log", "/app/"), 0, "put     /app/lock")
	key, err := agekeys.NewClassic()
	s.must(key, err)
	s.Want(onHost("save", "--dir="+s.backups, "--recipient="+key.Recipient().String()), 0)
	s.compact()
	for i := range count {
		s.put(fmt.Sprint("/app/", i), "old")
	}

	_, good := s.state()
	s.deletePrefix("")
	s.put("/other", "later")

	at := fmt.Sprint("--at=", good)
	r := s.Want(onHost("log", "/app/"), 0, "--identity", fmt.Sprintf(`%d keys that begin with "/app/"  (undo %d of them with %s)`, count+1, count, at))
	if got := strings.Count(r.Stdout, " put "); got != count {
		s.Errorf("the log has %d puts", got)
	}

	s.Want(onHost("get", at, "--value", "/app/7"), 0, "old", " ago")
	command := slices.Concat([]string{"env", "ELASTIC_ETCD_SNAPSHOT_DIR=" + s.backups, s.Lab.Binary(), "snapshot", "log", "/app/"}, s.Flags(nil))
	if r := s.Hosts[0].Shell("{ " + format.Join(command, " ", format.ShellWord) + "; echo $? >&2; } | head -1").Wait(); r.Stderr != "0\n" {
		s.Errorf("a closed pipe is not quiet: %s", r)
	}

	s.Want(s.restore("--keys=/app/", at, "--yes"), 0, fmt.Sprint("Restored ", count), " ago")
	s.Hosts[0].Stop()
	s.Want(onHost("log", "/app/"), 78, "the running etcd was not read")
}

func TestRestoreOnlyWhatWasLost(t *testing.T) {
	s := newKeysSite(t, scenario.VersionWithAuth(t))
	for _, key := range []string{"/users/1", "/users/10", "/users/2"} {
		s.put(key, "old")
	}

	_, good := s.state()
	s.deletePrefix("/users/")
	s.put("/users/10", "new")
	for _, flags := range []string{"--exact --keys=/users/1 --keys=/users/2", "--only-missing --keys=/users/"} {
		r := s.Want(s.restore(append(strings.Fields(flags), fmt.Sprint("--at=", good), "--show-values", "--yes")...), 0, `+ "old"`)
		s.wantState(map[string]string{"/users/1": "old", "/users/10": "new", "/users/2": "old"})
		s.Want(s.runPrinted(r, "undo"), 0, `- "old"`)
		s.wantState(map[string]string{"/users/10": "new"})
	}
}

// TestRestoreAllKeys follows a deletion that has included the timeline, under lowered limits.
func TestRestoreAllKeys(t *testing.T) {
	s := newKeysSite(t, scenario.VersionWithAuth(t), "--max-txn-ops=11", "--max-request-bytes=20000")
	for i := range 60 {
		s.put(fmt.Sprintf("/app/%02d", i), strings.Repeat("x", 100*i))
	}

	good, _ := s.state()
	s.put("/app/huge", strings.Repeat("x", 19900))
	s.save()
	s.deletePrefix("")
	s.compact()
	r := s.Want(s.restore("--all-keys", "--yes"), 78, "takes 7 transactions", "only smaller requests", "/app/huge  (too large",
		"Skipped (belongs to elastic-etcd)", "\n  _elastic-etcd/timeline\n", "another timeline")
	s.wantState(good)
	s.Want(s.runPrinted(r, "continue"), 78, "1 key to create")
	s.compact()
	s.Want(s.runPrinted(r, "undo"), 0) // created keys need no history
	s.wantState(nil)
}

func TestRestoreKeysAtATime(t *testing.T) {
	s := newKeysSite(t, scenario.VersionWithAuth(t))
	s.put("/app/a", "old")
	s.save()
	at := time.Now().Truncate(time.Second).Add(time.Second)
	s.Lab.WaitFor("the next second", func(context.Context) error {
		if left := time.Until(at); left > 0 {
			return fmt.Errorf("%s are left", left)
		}
		return nil
	})

	for _, source := range []string{"etcd's own history", s.backups} {
		s.put("/app/a", "new")
		s.Want(s.restore("--keys=/app/", "--yes", "--at="+at.Format(time.RFC3339)), 0, "using revision", "Source   "+source)
		s.wantState(map[string]string{"/app/a": "old"})
		s.compact()
	}
}

// TestRestoreKeysOfAnotherCluster writes to a cluster with passwords and a small quota.
func TestRestoreKeysOfAnotherCluster(t *testing.T) {
	s := newKeysSite(t, "3.5") // which reports its quota only in its metrics
	s.put("/small", "old")
	s.put("/large/1", strings.Repeat("x", 1e6))
	s.put("/large/2", strings.Repeat("x", 1e6))
	file, h := s.save(), s.Lab.Host("3.5")
	h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(h), scenario.SmallQuota)...)
	s.Lab.WaitHealthy(1, h)
	h.EnableAuth()
	restore := func(as cluster.User, args ...string) cluster.Result {
		return s.Lab.Elastic(slices.Concat([]string{"restore", "--yes", "--endpoints=" + h.ClientURL()}, scenario.LoginFlags(t, as), args)...)
	}

	s.Want(restore(cluster.Reader, "--keys=/small", file), 78, "root")
	s.Want(restore(cluster.Root, "--keys=/small"), 78, "no snapshot is of cluster", "the candidate that you want")
	s.Want(restore(cluster.Root, "--keys=/large/", file), 78, "quota of 2.0 MB")
	r := s.Want(restore(cluster.Root, "--keys=/small", file), 0, "from another cluster")
	if got := h.Get("/small"); got != "old" {
		t.Errorf("the value is %q", got)
	}

	s.Want(s.runPrinted(r, "undo"), 0, "delete  /small")
}

// afterCommit calls a function after each transaction that has written, and returns its error.
type afterCommit struct {
	*grpc.ClientConn
	then func() error
}

func (a afterCommit) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	err := a.ClientConn.Invoke(ctx, method, request, response, options...)
	if txn, _ := response.(*pb.TxnResponse); txn.GetSucceeded() && len(request.(*pb.TxnRequest).Compare) > 0 {
		err = a.then()
	}
	return err
}

// restoreInProcess lets a test act at exact points of a restore. The commands in the report run the real program.
func (s *keysSite) restoreInProcess(ctx context.Context, revision int64, atQuestion func(), atCommit func() error) (*restorekeys.Report, error) {
	r := restorekeys.Restore{
		Keys: keyhistory.Spans{{Key: "/app/", IsPrefix: true}}, Delete: true, Query: snapcatalog.Query{At: snapcatalog.Moment{Revision: revision}},
		Command: append([]string{"elastic-etcd", "restore", "--keys=/app/", "--yes"}, s.Flags(nil)...),
		Stderr:  io.Discard, Log: &logrus.Logger{},
		Consent: func(context.Context, output.Result, string) error { atQuestion(); return nil },
		Grant:   func(context.Context, time.Duration) (int64, error) { return 0, nil },
		Etcd: &keyhistory.Etcd{Dial: func(context.Context, joiner.ID) (grpc.ClientConnInterface, error) {
			return afterCommit{s.admin.ActiveConnection(), atCommit}, nil
		}},
	}
	return r.Run(ctx)
}

func TestRestoreKeysBesideAWriter(t *testing.T) {
	s := newKeysSite(t, scenario.VersionWithAuth(t))
	for _, key := range []string{"/app/changed", "/app/gone", "/app/gone-quietly"} {
		s.put(key, "old")
	}

	want, good := s.state()
	s.deletePrefix("/app/gone")
	s.put("/app/changed", "new")
	s.put("/app/newer", "new")
	write := func() {
		for _, key := range []string{"/app/changed", "/app/gone", "/app/newer"} {
			s.put(key, "unseen")
			want[key] = "unseen"
		}
	}

	loseResponse := func() error { return rpctypes.ErrGRPCTimeoutDueToLeaderFail }
	report, err := s.restoreInProcess(t.Context(), good, write, loseResponse)
	if exit.Code(err) != 78 || report.Written != 1 {
		t.Errorf("got %+v, %v", report, err)
	}

	s.wantState(want)
}

func TestRestoreKeysInterrupted(t *testing.T) {
	s := newKeysSite(t, scenario.VersionWithAuth(t), "--max-txn-ops=6")
	fill := func(value string) (map[string]string, int64) {
		for i := range 20 {
			s.put(fmt.Sprintf("/app/%02d", i), value)
		}
		return s.state()
	}

	want, good := fill("old")
	s.put("/app/newer", "new")
	broken, _ := fill("new")
	s.deletePrefix("/app/01") // only the journal shows that it has existed since
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	report, err := s.restoreInProcess(ctx, good, func() {}, func() error { interrupt(); return nil })
	if exit.Code(err) != 75 || report.Written != 5 {
		t.Fatalf("got %+v, %v", report, err)
	}

	for _, key := range []string{"/app/00", "/app/19"} { // one is restored already
		s.put(key, "later")
		want[key], broken[key] = "later", "later"
	}

	for _, key := range []string{"/app/01", "/app/18"} {
		s.deletePrefix(key)
		delete(want, key)
		delete(broken, key)
	}

	s.Want(s.Hosts[0].Shell(report.Continue).Wait(), 0, "Restored 14 keys")
	s.wantState(want)
	s.Want(s.Hosts[0].Shell(report.Undo+" --yes").Wait(), 0, "Restored 17 keys")
	s.wantState(broken)
}
