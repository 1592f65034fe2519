package maintenance

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

const despiteAll = "--defrag-despite=few-members,defect"

// TestDefragSynced checks that maintain, inside its sandbox, syncs the directory that an old etcd leaves unsynced.
func TestDefragSynced(t *testing.T) {
	need.Programs(t, "counting calls of fsync", "strace")
	s, hosts := withSmallQuota(t, 1, scenario.DebianEtcd)
	h := hosts[0]
	wantSyncs := func(want int, flags ...string) {
		t.Helper()
		strace, count := h.TraceDirSyncs()
		args := slices.Concat([]string{"maintain", "--landlock=yes"}, h.IdentityFlags(), s.Flags(h, flags...))
		s.WantInOrder(s.Lab.ElasticStart(cluster.Command{Wrapper: strace, Args: args}).Wait(), 0)
		if got := count(); got != want {
			t.Errorf("maintain %s has synced the directory %d times, want %d", flags, got, want)
		}
	}

	const inEveryRun = 1
	wantSyncs(0, "--dry-run")
	wantSyncs(inEveryRun, "--defrag=no")
	wantSyncs(inEveryRun+1, "--defrag=now", despiteAll)

	overfills(s, h, oneKey)
	wantSyncs(1, "--nospace")
}

// TestDefragUndone puts the old database back, as a power cut can do before the directory is synced. The member must resume, with
// the writes that came after the defragmentation.
func TestDefragUndone(t *testing.T) {
	s := scenario.New(t, 1)
	h := s.Lab.Host(scenario.DebianEtcd)
	s.Bootstrap(h)
	h.Put("key", "before")
	database := filepath.Join(h.DataDir, scenario.DatabaseFile)
	original := filepath.Join(s.Lab.Dir(), "original.db")
	if err := os.Link(database, original); err != nil {
		t.Fatal(err)
	}

	wantMaintainPrints(s, h, "- defragment member", "--defrag=now", despiteAll)
	h.Put("key", "after")
	h.Kill()
	if err := os.Rename(original, database); err != nil {
		t.Fatal(err)
	}

	s.Boot(scenario.ResumeReasons, h)
	if got := h.Get("key"); got != "after" {
		t.Errorf("value after the power cut = %q, want %q", got, "after")
	}
}
