package statedir

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

func run(t *testing.T, script string, args ...string) {
	t.Helper()
	if out, err := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// TestLongerLog starts a member on disk/etcd. The directory copy/etcd has the same data with a shorter log, and
// other/etcd has a shorter log of another member.
func TestLongerLog(t *testing.T) {
	samples, err := filepath.Abs("../../adapter/datadir/testdata")
	must(t, err)
	const prepare = `mkdir -p disk/etcd copy/etcd other/etcd
		tar -xzf "$1/3.6.16.tar.gz" -C disk/etcd; tar -xzf "$1/3.6.16.tar.gz" -C copy/etcd
		tar -xzf "$1/../../../command/setup/testdata/unformed.tar.gz" -C other/etcd
		truncate -s 1024 copy/etcd/member/wal/*.wal`
	for name, c := range map[string]struct {
		change, dataDir, walDir string
		want                    string // where the longer log is
	}{
		"nothing has changed":    {"", "disk/etcd", "", ""},
		"another path":           {"", "copy/etcd", "", "disk/etcd"},
		"another WAL directory":  {"", "disk/etcd", "copy/etcd/member/wal", "disk/etcd"},
		"a link in its place":    {"mv disk/etcd disk/old; ln -s ../copy/etcd disk/etcd", "disk/etcd", "", "disk/old"},
		"a link above it":        {"mv disk old; ln -s copy disk", "disk/etcd", "", "old/etcd"},
		"a link that is changed": {"ln -sfn copy link", "link/etcd", "", "disk/etcd"},
		"a complete copy":        {"cp -a disk new", "new/etcd", "", ""},
		"a move":                 {"mv disk new; ln -s new disk", "disk/etcd", "", ""},
		"another member":         {"", "other/etcd", "", ""},
		"the original is gone":   {"rm -r disk", "copy/etcd", "", ""},
		"a rollback in place":    {"mv disk/etcd disk/old; mv copy/etcd disk/etcd", "disk/etcd", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			root, err := filepath.EvalSymlinks(t.TempDir())
			must(t, err)
			t.Chdir(root)
			run(t, prepare+"; ln -s disk link", samples)
			must(t, ReadLastStart("state", "etcd.service", joiner.Policy{DataDir: "link/etcd"}).Save(true))
			run(t, c.change)
			l := ReadLastStart("state", "etcd.service", joiner.Policy{DataDir: c.dataDir, WALDir: c.walDir}).LongerLog
			switch {
			case (l != nil) != (c.want != ""):
				t.Fatalf("got %+v, want a longer log in %q", l, c.want)
			case l != nil && (l.Dir != filepath.Join(root, c.want, "member/wal") || l.Running):
				t.Errorf("got %+v, want a longer log in %q", l, c.want)
			}
		})
	}
}

// The sample is never rewritten.
func TestLogPlaceSample(t *testing.T) {
	r, err := atomicfile.ReadJSON[startRecord]("testdata/start-2.json")
	want := logPlace{Dir: "/data/etcd/default/member", Below: "./wal", Device: 2049, Inode: 131075}
	if err != nil || r.Log != want {
		t.Errorf("got %+v, %v", r, err)
	}
}
