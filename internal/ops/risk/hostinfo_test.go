package risk

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestSnapshotState(t *testing.T) {
	var never time.Time
	yesterday, old := noon.Add(-day), noon.Add(-3*day)
	for name, c := range map[string]struct {
		last, enabled, joined time.Time
		want                  hostinfo.Snapshots
		wantTime              time.Time
	}{
		"daily":        {yesterday, old, old, hostinfo.SnapshotRecent, never},
		"by hand":      {yesterday, never, old, hostinfo.SnapshotRecent, never},
		"once by hand": {old, never, old, hostinfo.SnapshotsOff, old},
		"new timer":    {old, yesterday, old, hostinfo.SnapshotAwaited, old},
		"old image":    {never, old, yesterday, hostinfo.SnapshotAwaited, never},
		"never saved":  {never, old, old, hostinfo.SnapshotOverdue, never},
		"has ended":    {old, old, old, hostinfo.SnapshotOverdue, old},
	} {
		if got, at := snapshotState(noon, c.last, c.enabled, c.joined); got != c.want || !at.Equal(c.wantTime) {
			t.Errorf("%s: %s, %s", name, got, at)
		}
	}
}

func TestNearlyFullDoesNotFlap(t *testing.T) {
	full := false
	for _, step := range []struct {
		freeMB int64
		want   bool
	}{{550, false}, {530, true}, {550, true}, {700, false}, {550, false}} {
		if full = isNearlyFull(step.freeMB*1e6, joiner.Details{DBInUse: 100e6}, 1, full); full != step.want {
			t.Errorf("with %d MB: %t", step.freeMB, full)
		}
	}
}

// A host is warned before it lacks the room to repair its member, whose log may be longer than usual.
func TestNearlyFullCoversARepair(t *testing.T) {
	db := joiner.Details{DBSize: 300e6, DBInUse: 10e6}
	for _, walFiles := range []int{1, 5, 20} {
		toRepair := room.OfNewMember(db.DBSize, int64(walFiles)*room.WALFile).Total()
		if !isNearlyFull(toRepair-1, db, walFiles, false) {
			t.Errorf("with %d WAL files, a repair lacks room, and the disk is not nearly full", walFiles)
		}
	}
}

func TestSharesDisk(t *testing.T) {
	const segments = "       key      shmid perms  size  cpid  lpid nattch\n    524710          0   600    56   812   990      6\n"
	root, data := t.TempDir(), t.TempDir()
	proc := root + "/proc"
	if err := errors.Join(os.MkdirAll(proc+"/812", 0o700), os.Mkdir(proc+"/sysvipc", 0o700),
		os.Mkdir(data+"/pg_wal", 0o700),
		os.WriteFile(proc+"/sysvipc/shm", []byte(segments), 0o600), os.Symlink(data, proc+"/812/cwd")); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		command, etcdDir string
		want             bool
	}{
		{"/usr/lib/postgresql/15/bin/postgres -D " + data + " --port=5432", t.TempDir(), true},
		{"postgres -D " + data, "/dev", false},
		{"postgres -D " + filepath.Join(data, "gone"), t.TempDir(), false},
		{"postgres", t.TempDir(), true},
		{"Xorg -D " + data, t.TempDir(), false},
	} {
		if err := os.WriteFile(proc+"/812/cmdline", []byte(strings.ReplaceAll(c.command, " ", "\x00")), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := sharesDisk(root, c.etcdDir, ""); got != c.want {
			t.Errorf("%s beside %s: %t", c.command, c.etcdDir, got)
		}
	}
}
