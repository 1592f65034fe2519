package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestOwnerBelowRoot: files that are created in a directory that root owns belong to etcd's user.
func TestOwnerBelowRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: giving files away needs root (.ci/run has it)")
	}

	o := &Owner{UID: 4000, GID: 4001}
	for name, create := range map[string]func(data, wal string) error{
		"join": o.MakeDirs,
		"founder": func(data, wal string) error {
			return o.WriteRecord(data, wal, joiner.BootstrapRecord{Token: "t", MemberID: 1, WALMarker: true})
		},
		"restore": func(data, _ string) error {
			site, err := o.NewSite(data, filepath.Join(filepath.Dir(filepath.Dir(data)), "wal")) // its parent exists
			if err != nil {
				return err
			}
			defer site.Close()
			return errors.Join(site.data.root.MkdirAll("member/snap", dirMode), site.wal.root.Mkdir("wal", dirMode),
				site.wal.root.WriteFile("wal/0.wal", nil, fileMode), site.Place("member", "wal"))
		},
	} {
		top, seen := t.TempDir(), 0
		if err := create(top+"/etcd/data", top+"/fast/wal"); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		err := filepath.Walk(top, func(path string, info fs.FileInfo, err error) error {
			if s := info.Sys().(*syscall.Stat_t); (s.Uid == 4000 && s.Gid == 4001) == (path == top) {
				t.Errorf("%s: %s belongs to %d:%d", name, path, s.Uid, s.Gid)
			}
			seen++
			return err
		})
		if err != nil || seen < 4 {
			t.Errorf("%s: %d files, %v", name, seen, err)
		}
	}
}
