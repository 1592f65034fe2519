package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/joiner"
)

// damagedDir returns a data dir without a WAL, and with a damaged database.
func damagedDir(t *testing.T) (dir, db string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "data")
	db = filepath.Join(dir, "member", "snap", "db")
	if err := os.MkdirAll(filepath.Dir(db), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(db, []byte(strings.Repeat("garbage!", 4096)), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir, db
}

func pathsIn(t *testing.T, dir string) (list []string) {
	t.Helper()
	err := filepath.Walk(dir, func(path string, _ os.FileInfo, err error) error {
		list = append(list, path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// TestRepairKeepsData: a refused repair moves no data, even with --yes.
func TestRepairKeepsData(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for a second")
	}

	t.Parallel()
	dead := deadDiscovery(t)
	for _, c := range []struct {
		name, args string
		locked     bool
		code       int
		says       string
	}{
		{"an etcd runs", "--yes -discovery=" + dead, true, 78, "reason=repair-running"},
		{"nothing is configured", "--yes", false, 6, "reason=not-configured"},
		{"the discovery does not answer", "--yes -discovery=" + dead, false, 75, "reason=discovery-unreachable"},
		{"the members do not answer", "--yes -endpoints=" + strings.TrimSuffix(dead, filepath.Base(dead)), false, 75, "a repair needs a quorum of the other members"},
		{"the same without a yes", "-endpoints=" + strings.TrimSuffix(dead, filepath.Base(dead)), false, 75, "is kept: "},
		{"a word too many", "--yes now", false, 2, `takes no argument, but got "now"`},
	} {
		dir, db := damagedDir(t)
		if c.locked {
			f, err := os.Open(db)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
				t.Fatal(err)
			}
		}
		before := pathsIn(t, dir)
		args := append([]string{"repair", "-name=n1", "-data-dir=" + dir, "-initial-advertise-peer-urls=http://127.9.9.1:1", "-client-port=1", "-timeout=500ms", "-dead-after=200ms", "-etcd-version=any"}, strings.Fields(c.args)...)
		code, stdout, stderr := elastic(t, nil, args...)
		if code != c.code || stdout != "" || !strings.Contains(stderr, c.says) {
			t.Errorf("%s: exit code %d, %q, %s; want %d and %q", c.name, code, stdout, stderr, c.code, c.says)
		}
		if after := pathsIn(t, dir); !slices.Equal(before, after) {
			t.Errorf("%s: there were %q, and are %q", c.name, before, after)
		}
	}
}

// TestRepairAlreadyDone checks that if a repair crashed after it archived the data, the next one reports that the
// repair is complete, and names the archive.
func TestRepairAlreadyDone(t *testing.T) {
	dir := t.TempDir()
	archive := filepath.Join(dir, "member.removed-20260101T000000Z")
	if err := os.Mkdir(archive, 0o700); err != nil {
		t.Fatal(err)
	}

	code, stdout, stderr := elastic(t, nil, "repair", "-name=n1", "-data-dir="+dir, "-discovery="+deadDiscovery(t), "-etcd-version=any")
	if code != 0 || stdout != "" || !strings.Contains(stderr, "reason=repair-done") || !strings.Contains(stderr, archive) {
		t.Errorf("exit code %d, %q, %s", code, stdout, stderr)
	}

	_, stdout, _ = elastic(t, nil, "repair", "-o=json", "-name=n1", "-data-dir="+dir, "-discovery="+deadDiscovery(t), "-etcd-version=any")
	var steps render.Repair
	if err := json.Unmarshal([]byte(stdout), &steps); err != nil || len(steps.Plans) != 1 || steps.Plans[0].Reason != joiner.RepairDone {
		t.Errorf("-o json: %v, %s", err, stdout)
	}
	if len(steps.Next) == 0 {
		t.Errorf("-o json does not say what to do next: %s", stdout)
	}
}
