package datadir

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestIncoming(t *testing.T) {
	dir := t.TempDir()
	snap := filepath.Join(dir, "member/snap")
	if err := os.MkdirAll(snap, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		file       string
		size, want int64
		age        time.Duration
	}{
		{"db", 900, 0, 0},
		{"tmp111", 30, 30, 0},
		{"tmp999", 700, 30, time.Hour}, // left over from an interrupted transfer
	} {
		path, at := filepath.Join(snap, step.file), time.Now().Add(-step.age)
		if err := os.WriteFile(path, make([]byte, step.size), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
		p, err := openMemberDirs(dir, "")
		if err != nil {
			t.Fatal(err)
		}
		if got := p.incomingSnapshotBytes(); got != step.want {
			t.Errorf("with %s: %d bytes, want %d", step.file, got, step.want)
		}
		p.close()
	}
}
