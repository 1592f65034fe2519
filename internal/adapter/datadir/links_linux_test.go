package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// etcdUser owns the data dirs of these tests.
const etcdUser = 4321

func needRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: to give links to another user needs root (.ci/run has it)")
	}
}

// give changes the owner of everything below a directory to the etcd user.
func give(t *testing.T, dir string) {
	t.Helper()
	err := filepath.Walk(dir, func(path string, _ os.FileInfo, err error) error {
		return errors.Join(err, os.Lchown(path, etcdUser, etcdUser))
	})
	if err != nil {
		t.Fatal(err)
	}
}

// instead replaces a path by a link.
func instead(t *testing.T, path, target string, owner int) {
	t.Helper()
	mkdir(t, filepath.Dir(path))
	if err := errors.Join(os.RemoveAll(path), os.Symlink(target, path), os.Lchown(path, owner, owner)); err != nil {
		t.Fatal(err)
	}
}

// TestPlantedLinks: the etcd user replaces a directory with a symlink to a directory that another user owns. root
// must neither read nor write there.
func TestPlantedLinks(t *testing.T) {
	needRoot(t)
	for _, name := range []string{"member", "member/wal", "member/snap", ".", "walDir", "above/data"} {
		for kind, do := range map[string]func(dir, walDir string) error{
			"read": func(dir, walDir string) error { _, err := Read(dir, walDir); return err },
			"record": func(dir, walDir string) error {
				return WriteRecord(dir, walDir, joiner.BootstrapRecord{Token: "t", WALMarker: true})
			},
			"spent":   func(dir, _ string) error { return MarkSpent(dir) },
			"archive": func(dir, walDir string) error { _, err := Archive(dir, walDir, noon); return err },
		} {
			home, victim := t.TempDir(), filepath.Join(t.TempDir(), "victim")
			dir, walDir, at := filepath.Join(home, "data"), "", filepath.Join(home, "data", name)
			plant(t, dir, map[string]string{"member/x": "", recordFile: "{}"})
			plant(t, victim, map[string]string{"wal/" + filepath.Base(seg0): wal(1, 2, 0), "x.wal": "secret", "elastic-etcd-founder": "precious", recordFile: "{}", "data/x": ""})
			switch name {
			case "walDir":
				walDir = filepath.Join(home, name)
				at = walDir
			case "above/data":
				dir, at = filepath.Join(home, name), filepath.Join(home, "above")
			}
			give(t, home)
			before := contents(t, victim)
			instead(t, at, victim, etcdUser)
			err := do(dir, walDir)
			if after := contents(t, victim); after != before {
				t.Errorf("%s by %s: wrote\n%s", kind, name, after)
			}
			inDataDir := strings.HasPrefix(name, "member") || name == "walDir"
			snapOnly := kind == "record" && name == "member/snap" || kind == "spent" && inDataDir
			if !snapOnly && !errors.Is(err, ErrLink) {
				t.Errorf("%s by %s: %v, want it refused", kind, name, err)
			}
		}
	}
}

// contents returns every file below dir with its content.
func contents(t *testing.T, dir string) string {
	t.Helper()
	all := list(t, dir)
	err := filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err != nil || !info.Mode().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		all += fmt.Sprintf("\n%s %d %v: %q", path, info.Sys().(*syscall.Stat_t).Uid, info.ModTime(), b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	return all
}

// TestAdminsLinks: reading follows a symlink that root owns, wherever it leads. It also follows a symlink
// whose owner owns the target.
func TestAdminsLinks(t *testing.T) {
	needRoot(t)
	for _, owner := range []int{0, etcdUser} {
		for _, name := range []string{".", "member", "member/wal"} {
			home, disk := t.TempDir(), filepath.Join(t.TempDir(), "disk")
			dir := filepath.Join(home, "data")
			plant(t, dir, map[string]string{"member/snap/": "", seg0: wal(1, 2, 0)})
			if err := os.Rename(filepath.Join(dir, name), disk); err != nil {
				t.Fatal(err)
			}
			give(t, home)
			give(t, disk)
			instead(t, filepath.Join(dir, name), disk, owner)
			if d := read(t, dir, ""); d.State != joiner.DiskData || d.MemberID != 1 {
				t.Errorf("%s of user %d: %+v", name, owner, d)
			}
		}
	}
}

// TestWriteRecordWALLink: the marker of a bootstrap record is written into the data directory or the given
// WAL directory, never through a symlink. etcd 3 deletes a symlink in place of the WAL directory when it
// creates its WAL.
func TestWriteRecordWALLink(t *testing.T) {
	disk := t.TempDir()
	dir := tree(t, map[string]string{"member/": ""})
	link := filepath.Join(dir, "member", "wal")
	if err := os.Symlink(disk, link); err != nil {
		t.Fatal(err)
	}

	r := joiner.BootstrapRecord{Token: "t", MemberID: 1, WALMarker: true}
	if err := WriteRecord(dir, "", r); !errors.Is(err, ErrLink) || !strings.Contains(err.Error(), disk) || strings.Contains(list(t, disk), "founder") {
		t.Errorf("by a link: %v\n%s", err, list(t, disk))
	}

	if err := WriteRecord(dir, link, r); err != nil || !strings.Contains(list(t, disk), "founder") {
		t.Errorf("given: %v\n%s", err, list(t, disk))
	}

	wantSpent(t, dir, link, false)
}

// TestSecrets replaces every file that is read by a link or hard link to a file that
// only root may read. The output must not depend on the content of that file.
func TestSecrets(t *testing.T) {
	secrets := []string{"root:$6$abcdefgh", "\x01\x02\x03\x04\x05\x06\x07\x00 secret", strings.Repeat("\xff", 40), "{\"token\":\"secret\"}"}
	if testing.Short() {
		secrets = secrets[:2]
	}

	for _, name := range []string{seg0, seg1, "member/snap/db", "member/snap/0000000000000002-0000000000000001.snap", recordFile, markerFile, "member/wal/" + walMarker} {
		for kind, link := range map[string]func(from, to string) error{"symlink": os.Symlink, "hard link": os.Link} {
			var said []string
			for _, secret := range secrets {
				file, dir := filepath.Join(t.TempDir(), "shadow"), filepath.Join(t.TempDir(), "data")
				plant(t, filepath.Dir(file), map[string]string{"shadow": secret + strings.Repeat(" ", 20000)})
				r := mine
				r.WALMarker = true
				if err := WriteRecord(dir, "", r); err != nil {
					t.Fatal(err)
				}
				path := filepath.Join(dir, name)
				mkdir(t, filepath.Dir(path))
				_ = os.Remove(path)
				if err := link(file, path); err != nil {
					t.Fatal(err)
				}
				d, err := Read(dir, "")
				d.Record = nil
				said = append(said, strings.ReplaceAll(fmt.Sprintf("%+v %v", d, err), dir, "DIR"))
			}
			for _, s := range said[1:] {
				if !reflect.DeepEqual(s, said[0]) {
					t.Errorf("%s as %s: %s\nbut of another file: %s", kind, name, said[0], s)
				}
			}
		}
	}
}
