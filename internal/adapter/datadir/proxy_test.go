package datadir

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestArchiveProxy(t *testing.T) {
	for name, c := range map[string]struct {
		path, walDir   string
		after          string // where path is afterwards
		wantsAnArchive bool
		wantsAnError   bool
	}{
		"no proxy":            {path: "member/wal", after: "member/wal"},
		"a proxy":             {path: "proxy/cluster", after: "proxy.former-19700101T000000Z/cluster", wantsAnArchive: true},
		"another etcd's data": {path: "proxy/member", after: "proxy/member", wantsAnError: true},
		"this etcd's WAL":     {path: "proxy/wal", walDir: "proxy/wal", after: "proxy/wal", wantsAnError: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.MkdirAll(filepath.Join(dir, c.path), 0o700); err != nil {
				t.Fatal(err)
			}
			if c.walDir != "" {
				c.walDir = filepath.Join(dir, c.walDir)
			}

			archive, err := ArchiveProxy(dir, c.walDir, time.Unix(0, 0))
			if (err != nil) != c.wantsAnError {
				t.Errorf("got the error %v", err)
			}
			if (archive != "") != c.wantsAnArchive {
				t.Errorf("got the archive %q", archive)
			}
			if _, err := os.Stat(filepath.Join(dir, c.after)); err != nil {
				t.Error(err)
			}
		})
	}
}
