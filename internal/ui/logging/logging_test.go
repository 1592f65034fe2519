package logging

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestLogIsNoFileOfOthers: the log is not written through links, nor to files of other
// users.
func TestLogIsNoFileOfOthers(t *testing.T) {
	for name, plant := range map[string]func(log, victim string) error{
		"a link":               func(log, victim string) error { return os.Symlink(victim, log) },
		"another name of it":   func(log, victim string) error { return os.Link(victim, log) },
		"a link to nowhere":    func(log, victim string) error { return os.Symlink(victim+".new", log) },
		"a pipe with a reader": plantPipe,
		"a file of another user": func(log, _ string) error {
			if os.Getuid() != 0 {
				return os.Mkdir(log, 0o755) // for tests without root
			}
			if err := os.WriteFile(log, nil, 0o666); err != nil {
				return err
			}
			return os.Chown(log, 12345, 12345)
		},
	} {
		dir := t.TempDir()
		log, victim := filepath.Join(dir, "elastic-etcd.log"), filepath.Join(dir, "victim")
		if err := os.WriteFile(victim, []byte("root's"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := plant(log, victim); err != nil {
			t.Fatal(err)
		}
		if f, err := openLog(log); err == nil {
			f.Close()
			t.Errorf("%s: it is opened", name)
		}
		if _, err := os.Lstat(victim + ".new"); err == nil {
			t.Errorf("%s: a file was made", name)
		}
	}

	log := filepath.Join(t.TempDir(), "elastic-etcd.log")
	for range 2 { // a new file, then the same file
		f, err := openLog(log)
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
}

func plantPipe(log, _ string) error {
	if err := syscall.Mkfifo(log, 0o666); err != nil {
		return err
	}
	_, err := os.OpenFile(log, os.O_RDWR, 0)
	return err
}

// TestHeadline: one line says whether a run is final, why, and with which exit code.
func TestHeadline(t *testing.T) {
	for want, plan := range map[string]joiner.Plan{
		"refused (name-in-use, exit 78): n1 runs": {Reason: joiner.NameInUse, Text: "n1 runs", Exit: joiner.ExitNeedsHuman},
		"not now (full, exit 75): no room":        {Reason: joiner.ClusterFull, Text: "no room", Exit: joiner.ExitNotNow},
		"refused (exit 2): no name":               {Text: "no name", Exit: exit.CodeUsage},
		"failed (exit 1): what":                   {Text: "what", Exit: exit.CodeUnexpected},
	} {
		if got := headline(plan); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
