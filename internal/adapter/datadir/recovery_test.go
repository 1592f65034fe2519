package datadir

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestRecovery runs BeginRecovery, MakeAlone and EndRecovery on the data of every etcd version.
func TestRecovery(t *testing.T) {
	for version, files := range forge.Real(t, "testdata") {
		t.Run(version, func(t *testing.T) {
			dir := tree(t, files)
			before := read(t, dir, "")
			r := joiner.RecoveryRecord{Plan: "1234abcd", Cluster: before.ClusterID, Member: before.MemberID}
			for range 2 {
				if err := BeginRecovery(dir, "", r); err != nil {
					t.Fatal(err)
				}
			}

			if err := BeginRecovery(dir, "", joiner.RecoveryRecord{Plan: "other"}); err == nil || !strings.Contains(err.Error(), "plan 1234abcd is under way") {
				t.Errorf("another plan: %v", err)
			}

			if d := read(t, dir, ""); d.Recovery == nil || len(d.Recovery.Listed) != 2 || d.Recovery.Plan != r.Plan {
				t.Fatalf("recorded: %+v", d.Recovery)
			}

			if err := new(Reader).MakeAlone(dir, "", joiner.RecoveryMarker{Plan: "1234abcd"}); err != nil {
				t.Fatal(err)
			}

			after := read(t, dir, "")
			if after.State != joiner.DiskData || len(after.Members) != 1 || after.Members[0].ID != before.MemberID || len(after.Recovery.Listed) != 0 {
				t.Errorf("alone: %+v, recovery %+v", after, after.Recovery)
			}

			if err := GiveUpRecovery(dir, "", r.Plan); !errors.Is(err, ErrCarriedOut) || !Passing(err) {
				t.Errorf("cancelled too late: %v", err)
			}

			if err := errors.Join(EndRecovery(dir, "other"), EndRecovery(dir, r.Plan), EndRecovery(dir, r.Plan)); err != nil {
				t.Error(err)
			}

			if d := read(t, dir, ""); d.Recovery != nil {
				t.Errorf("ended: %+v", d.Recovery)
			}
		})
	}
}

// TestRecoveryTorn: a crash of the machine may leave only some of the records that MakeAlone adds for etcd
// 2.3. The next call completes them. Until the last record is written, the other members are still listed.
func TestRecoveryTorn(t *testing.T) {
	log := forge.NewWAL23(1, 2).Snapshot(0, 0).Change(1, 0, 1, twoMembers["1"]).Change(2, 0, 10, twoMembers["a"]).Entries(3, 9).Commit(9)
	dir := tree(t, map[string]string{wal0: string(log.Bytes)})
	begun := joiner.RecoveryRecord{Plan: "1234abcd", Cluster: 2, Member: 1, Barred: []joiner.ID{10}}
	if err := errors.Join(BeginRecovery(dir, "", begun), new(Reader).MakeAlone(dir, "", joiner.RecoveryMarker{Plan: "1234abcd"})); err != nil {
		t.Fatal(err)
	}

	segment := filepath.Join(dir, wal0)
	whole, err := os.Stat(segment)
	if err != nil {
		t.Fatal(err)
	}

	for cut := int64(0); cut < whole.Size()-int64(len(log.Bytes)); cut += 7 {
		if err := os.Truncate(segment, whole.Size()-cut-1); err != nil {
			t.Fatal(err)
		}
		if d := read(t, dir, ""); !slices.Equal(d.Recovery.Listed, []joiner.ID{10}) {
			t.Fatalf("without %d bytes: %+v", cut+1, d.Recovery)
		}
		if err := new(Reader).MakeAlone(dir, "", joiner.RecoveryMarker{Plan: "1234abcd"}); err != nil {
			t.Fatal(err)
		}
		if d := read(t, dir, ""); len(d.Recovery.Listed) != 0 || len(d.Members) != 1 {
			t.Fatalf("completed after %d bytes: %+v", cut+1, d)
		}
	}
}

// TestRecoveryWhileEtcdRuns: the record says whether the plan has been carried out, because the WAL of a
// running etcd is not read.
func TestRecoveryWhileEtcdRuns(t *testing.T) {
	dir := tree(t, sound(t))
	begun := joiner.RecoveryRecord{Plan: "1234abcd", Cluster: 2, Member: 1, Barred: []joiner.ID{10}}
	start := func() (stop func() error) {
		f, err := os.Open(filepath.Join(dir, db))
		if err == nil {
			err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
		}
		if err != nil {
			t.Fatal(err)
		}
		return f.Close
	}

	stop := start()
	if err := BeginRecovery(dir, "", begun); !errors.Is(err, ErrRunning) {
		t.Errorf("begun while etcd runs: %v", err)
	}

	if err := errors.Join(stop(), BeginRecovery(dir, "", begun)); err != nil {
		t.Fatal(err)
	}

	stop = start() // without elastic-etcd
	if d := read(t, dir, ""); !d.Running || !d.Recovery.Open() {
		t.Errorf("etcd runs on the old list: %+v", d.Recovery)
	}

	if err := GiveUpRecovery(dir, "", begun.Plan); err != nil {
		t.Errorf("cancelled while etcd runs on the old list: %v", err)
	}

	if err := errors.Join(stop(), BeginRecovery(dir, "", begun), new(Reader).MakeAlone(dir, "", begun.Mark(time.Time{}))); err != nil {
		t.Fatal(err)
	}
	defer start()()

	if d := read(t, dir, ""); !d.Running || d.Recovery.Open() {
		t.Errorf("etcd runs alone: %+v", d.Recovery)
	}

	if err := GiveUpRecovery(dir, "", begun.Plan); !errors.Is(err, ErrCarriedOut) {
		t.Errorf("cancelled too late: %v", err)
	}
}

// TestRecoveryUnderWay: MakeAlone locks the WAL as etcd does. A plan that it is carrying out must not be
// mistaken for one that a running etcd has ignored.
func TestRecoveryUnderWay(t *testing.T) {
	dir := tree(t, sound(t))
	begun := joiner.RecoveryRecord{Plan: "1234abcd", Cluster: 2, Member: 1, Barred: []joiner.ID{10}}
	if err := BeginRecovery(dir, "", begun); err != nil {
		t.Fatal(err)
	}

	f, err := os.OpenFile(filepath.Join(dir, wal2), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	seen := make(chan joiner.Disk)
	err = withLock(filepath.Join(dir, "member"), "carry out", func(root *os.Root) error {
		err := lockSegment(f)
		go func() {
			d, _ := Read(dir, "")
			seen <- d
		}()
		waitForReader(t, filepath.Join(dir, "member"))
		begun.CarriedOut = true
		return errors.Join(err, saveRecovery(root, begun))
	})

	if d := <-seen; err != nil || !d.Running || d.Recovery == nil || d.Recovery.Open() {
		t.Errorf("%v, %+v, recovery %+v", err, d, d.Recovery)
	}
}

// waitForReader waits until a reader has opened the directory that the test has locked.
func waitForReader(t *testing.T, dir string) {
	t.Helper()
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); runtime.Gosched() {
		open := 0
		files, _ := os.ReadDir("/proc/self/fd")
		for _, f := range files {
			if path, err := os.Readlink("/proc/self/fd/" + f.Name()); err == nil && path == dir {
				open++
			}
		}
		if open > 4 { // two for each lock, and one of the reader
			return
		}
	}

	t.Error("no reader has come")
}

// TestRecoveryUnmarked: a crash happens after the WAL is complete, but before the record is updated. Older
// versions of elastic-etcd left such records, too. The next call only updates the record.
func TestRecoveryUnmarked(t *testing.T) {
	dir := tree(t, sound(t))
	begun := joiner.RecoveryRecord{Plan: "1234abcd", Cluster: 2, Member: 1, Barred: []joiner.ID{10}}
	if err := BeginRecovery(dir, "", begun); err != nil {
		t.Fatal(err)
	}

	record := filepath.Join(dir, "member", recoveryFile)
	before, err := os.ReadFile(record)
	if err == nil {
		err = errors.Join(new(Reader).MakeAlone(dir, "", begun.Mark(time.Time{})), os.WriteFile(record, before, 0o600))
	}

	if err != nil {
		t.Fatal(err)
	}

	wal, err := os.ReadFile(filepath.Join(dir, wal2))
	if err != nil {
		t.Fatal(err)
	}

	if d := read(t, dir, ""); !d.Recovery.Open() || len(d.Recovery.Listed) != 0 {
		t.Errorf("unmarked: %+v", d.Recovery)
	}

	if err := GiveUpRecovery(dir, "", begun.Plan); !errors.Is(err, ErrCarriedOut) {
		t.Errorf("cancelled too late: %v", err)
	}

	if err := new(Reader).MakeAlone(dir, "", begun.Mark(time.Time{})); err != nil {
		t.Fatal(err)
	}

	if after, err := os.ReadFile(filepath.Join(dir, wal2)); err != nil || string(after) != string(wal) {
		t.Errorf("the WAL has changed, %v", err)
	}

	if d := read(t, dir, ""); d.Recovery.Open() {
		t.Errorf("marked: %+v", d.Recovery)
	}
}

// TestRecoveryCancelled: an etcd that starts while the plan is being cancelled must not carry it out.
func TestRecoveryCancelled(t *testing.T) {
	dir := tree(t, sound(t))
	begun := joiner.RecoveryRecord{Plan: "1234abcd", Cluster: 2, Member: 1, Barred: []joiner.ID{10}}
	if err := errors.Join(BeginRecovery(dir, "", begun), GiveUpRecovery(dir, "", begun.Plan)); err != nil {
		t.Fatal(err)
	}
	if err := new(Reader).MakeAlone(dir, "", begun.Mark(time.Time{})); !errors.Is(err, errCancelled) || !Passing(err) {
		t.Errorf("carried out: %v", err)
	}
}

func TestMakeAloneRefuses(t *testing.T) {
	log := forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(9).Change(10, 1, 1, "")
	leaving := tree(t, map[string]string{wal0: string(log.Bytes), db: etcdDB(t, 9, "", twoMembers)})
	running := tree(t, sound(t))
	f, err := os.Open(filepath.Join(running, db))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}

	for dir, want := range map[string]error{leaving: errOwnRemoval, running: ErrRunning} {
		err := BeginRecovery(dir, "", joiner.RecoveryRecord{Plan: "1234abcd"})
		if err == nil {
			err = new(Reader).MakeAlone(dir, "", joiner.RecoveryMarker{Plan: "1234abcd"})
		}
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func TestCopy(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	dir := tree(t, sound(t))
	copied := filepath.Join(dir, "member.before-recovery-20260102T030405Z")
	// A run that was killed has left a partial copy behind.
	plant(t, copied+partialSuffix, map[string]string{"snap/db": "half"})
	for range 2 {
		paths, err := Copy(dir, "", at)
		if err != nil || !slices.Equal(paths, []string{copied}) {
			t.Fatalf("got %q, %v", paths, err)
		}
	}

	if got, want := list(t, copied), list(t, filepath.Join(dir, "member")); got != want {
		t.Errorf("the copy has\n%s\nwant\n%s", got, want)
	}

	same(t, filepath.Join(copied, "snap", "db"), filepath.Join(dir, db))
	same(t, filepath.Join(copied, "wal", filepath.Base(wal2)), filepath.Join(dir, wal2))
	if is, _ := hasDirEntry(copied + partialSuffix); is {
		t.Error("the partial copy is still there")
	}
}

// TestCopyFails: a copy that cannot be completed leaves the data directory as it was.
func TestCopyFails(t *testing.T) {
	dir := tree(t, sound(t))
	if err := os.Symlink(t.TempDir(), filepath.Join(dir, "member", "snap", "other.snap.db")); err != nil {
		t.Fatal(err)
	}

	want := list(t, dir)
	if paths, err := Copy(dir, "", time.Now()); err == nil {
		t.Fatalf("Copy() = %q, want an error for the link to a directory", paths)
	}
	if got := list(t, dir); got != want {
		t.Errorf("the data directory has\n%s\nwant\n%s", got, want)
	}
}

// TestCopySparse: the copy of a file with long runs of zeros has the same content, but is sparse.
func TestCopySparse(t *testing.T) {
	files := sound(t)
	maps.Copy(files, map[string]string{"member/begin": strings.Repeat("\x00", 1<<20) + "end", "member/end": "begin" + strings.Repeat("\x00", 1<<20+7)})

	dir := tree(t, files)
	paths, err := Copy(dir, "", time.Now())
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"begin", "end"} {
		copied := filepath.Join(paths[0], name)
		same(t, copied, filepath.Join(dir, "member", name))
		var s syscall.Stat_t
		if err := syscall.Stat(copied, &s); err != nil || s.Blocks*512 > 1<<18 {
			t.Errorf("the copy of %s has %d blocks, %v", name, s.Blocks, err)
		}
	}
}

func same(t *testing.T, a, b string) {
	t.Helper()
	one, err1 := os.ReadFile(a)
	other, err2 := os.ReadFile(b)
	if err1 != nil || err2 != nil || string(one) != string(other) {
		t.Errorf("%s and %s differ: %v, %v", a, b, err1, err2)
	}
}

// TestCopyWAL: a separate WAL directory is copied too, and the copy is placed next to it.
func TestCopyWAL(t *testing.T) {
	files := sound(t)
	walFiles := map[string]string{}
	for _, name := range []string{wal0, wal1, wal2} {
		walFiles[filepath.Base(name)] = files[name]
		delete(files, name)
	}

	dir, walDir := tree(t, files), tree(t, walFiles)
	paths, err := Copy(dir, walDir, time.Now())
	if err != nil || len(paths) != 2 || filepath.Dir(paths[1]) != filepath.Dir(walDir) {
		t.Fatalf("got %q, %v", paths, err)
	}

	if got, want := list(t, paths[1]), list(t, walDir); got != want {
		t.Errorf("the copy has\n%s\nwant\n%s", got, want)
	}
}
