package risk

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestFreshStartEndsThePast runs the printed command twice, with functions in place of systemctl and sync.
func TestFreshStartEndsThePast(t *testing.T) {
	s := settings.Settings{Policy: joiner.Policy{WhenEmpty: true, DataDir: t.TempDir()}, HistoryDir: t.TempDir()}
	s.Backup.Dir = filepath.Join(t.TempDir(), "my snapshots")
	seen := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh}, Past: joiner.Past{Directory: s.Backup.Dir}}

	steps := advice.In(ReadOwnHost(s, t.TempDir()).Explain(exit.NotNow(errors.New("no quorum")), "", seen))
	i := slices.IndexFunc(steps, func(s advice.Step) bool { return s.If == advice.FreshStart && s.Command != "" })
	if i < 0 {
		t.Fatalf("no fresh start is offered: %s", steps)
	}

	for range 2 {
		err := errors.Join(os.MkdirAll(s.Backup.Dir, 0o700), os.WriteFile(filepath.Join(s.Backup.Dir, "a.db"), nil, 0o600),
			s.PeersFile().Save(statedir.Peers{Cluster: 7}))
		if err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command("sh", "-c", "systemctl() { :; }; sync() { :; }; "+steps[i].Command).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", steps[i].Command, err, out)
		}
	}

	if s.PeersFile().Read().Cluster != 0 {
		t.Error("the record of the membership is left")
	}
	if left, err := backup.Directory(s.Backup.Dir).List(t.Context()); err != nil || len(left) > 0 {
		t.Errorf("the directory still has %v (%v)", left, err)
	}
	if kept, _ := os.ReadDir(filepath.Join(s.Backup.Dir, "former")); len(kept) != 2 {
		t.Errorf("want both snapshots to be kept, got %v", kept)
	}
}
