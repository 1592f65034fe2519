package mounts

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// tableOf makes a table from lines of the form "ID PARENT DEVICE ROOT POINT TYPE", with @ for a directory of the test.
func tableOf(dir string, lines ...string) Table {
	text := "1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\nnonsense\n"
	for _, line := range lines {
		i := strings.LastIndex(line, " ")
		text += strings.ReplaceAll(line[:i], "@", dir) + " rw - " + line[i+1:] + " source rw\n"
	}
	return Parse(text)
}

func TestMissing(t *testing.T) {
	const (
		disk    = "2 1 8:16 / @/srv/etcd xfs"
		parent  = "2 1 8:16 / @/srv xfs"
		sandbox = "3 1 8:1 @/srv/etcd @/srv/etcd ext4"
		autofs  = "4 1 0:40 / @/srv/etcd autofs"
		source  = "5 1 8:16 / @/mnt xfs"
	)
	type lines = []string
	for name, c := range map[string]struct {
		dir         string
		before, now lines
		want        string
	}{
		"still there":               {"srv/etcd", lines{disk}, lines{disk}, ""},
		"late":                      {"srv/etcd", lines{disk}, nil, "srv/etcd"},
		"late at a parent":          {"srv/etcd", lines{parent}, nil, "srv"},
		"a new disk":                {"srv/etcd", lines{disk}, lines{"7 1 8:32 / @/srv/etcd ext4"}, ""},
		"a new disk further down":   {"srv/etcd", lines{parent}, lines{disk}, ""},
		"only the disk above":       {"srv/etcd", lines{disk}, lines{parent}, "srv/etcd"},
		"hidden by a later mount":   {"srv/etcd", lines{disk}, lines{disk, "7 1 8:32 / @/srv ext4"}, "srv/etcd"},
		"a similar name":            {"srv/etcd2", lines{disk}, nil, ""},
		"a space":                   {"my disk", lines{`2 1 8:16 / @/my\040disk xfs`}, nil, "my disk"},
		"a sandbox is not recorded": {"srv/etcd", lines{sandbox}, nil, ""},
		"a sandbox is not the disk": {"srv/etcd", lines{disk}, lines{sandbox}, "srv/etcd"},
		"a sandbox on the disk":     {"srv/etcd", lines{parent}, lines{parent, "3 2 8:16 /etcd @/srv/etcd xfs"}, ""},
		"the disk on a sandbox":     {"srv/etcd", lines{disk}, lines{sandbox, "7 3 8:16 / @/srv/etcd xfs"}, ""},
		"autofs has failed":         {"srv/etcd", lines{autofs, "7 4 8:16 / @/srv/etcd xfs"}, lines{autofs}, "srv/etcd"},
		"a subvolume":               {"srv/etcd", lines{"2 1 8:1 /subvolume @/srv/etcd btrfs"}, nil, "srv/etcd"},
		"a bind mount of the disk":  {"srv/etcd", lines{source, "6 1 8:16 /e @/srv/etcd xfs"}, lines{source, "6 1 8:16 /e @/srv/etcd xfs"}, ""},
		"a bind mount of no disk":   {"srv/etcd", lines{source, "6 1 8:16 /e @/srv/etcd xfs"}, lines{"6 1 8:1 @/mnt/e @/srv/etcd ext4"}, "mnt"},
		"behind a dangling link":    {"link", lines{disk}, nil, "srv/etcd"},
		"a loop of links":           {"loop", lines{disk}, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newTree(t)
			path := filepath.Join(dir, c.dir, "member")
			got := tableOf(dir, c.now...).Missing(tableOf(dir, c.before...).Points(path), path)
			if strings.TrimPrefix(got, dir+"/") != c.want {
				t.Errorf("missing %q, want %q", got, c.want)
			}
		})
	}
}

func TestLinkOnADisk(t *testing.T) {
	dir := newTree(t)
	got := tableOf(dir, "2 1 8:16 / @ xfs", "3 2 8:32 / @/srv/etcd xfs").Points(dir + "/link")
	if want := []string{dir, dir + "/srv/etcd"}; !slices.Equal(got, want) {
		t.Errorf("points %q, want %q", got, want)
	}
}

func TestUnknownTableIsNoEvidence(t *testing.T) {
	dir := newTree(t)
	if got := Table(nil).Missing([]string{dir}, dir); got != "" {
		t.Errorf("missing %q", got)
	}
}

func newTree(t *testing.T) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{"link": "srv/etcd", "loop": dir + "/loop"} {
		if err := os.Symlink(target, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
