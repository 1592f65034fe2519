package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// open opens a file for a test.
func open(t *testing.T, path string, flags int) *os.File {
	t.Helper()
	f, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

// TestStdoutWithoutReader: without a reader, the run ends before it changes the
// membership.
func TestStdoutWithoutReader(t *testing.T) {
	pipe := func(reader bool) *os.File {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close(); w.Close() })
		if !reader {
			r.Close()
		}
		return w
	}
	closed := open(t, os.DevNull, os.O_WRONLY)
	closed.Close()
	for name, c := range map[string]struct {
		stdout io.Writer
		good   bool
	}{
		"a file":                         {open(t, filepath.Join(t.TempDir(), "out"), os.O_CREATE|os.O_WRONLY), true},
		"a buffer":                       {&strings.Builder{}, true},
		"a pipe":                         {pipe(true), true},
		"a shell's >/dev/null":           {open(t, os.DevNull, os.O_WRONLY), true},
		"a pipe without a reader":        {pipe(false), false},
		"what Go puts for a closed one":  {open(t, os.DevNull, os.O_RDWR), false},
		"a file that is open to be read": {open(t, "deliver_test.go", os.O_RDONLY), false},
		"a descriptor that is closed":    {closed, false},
	} {
		err := readable(c.stdout)
		if (err == nil) != c.good || err != nil && !exit.Temporary(err) {
			t.Errorf("%s: %v", name, err)
		}
		var f *exit.Error
		if err := (&app{stdout: c.stdout}).deliver("it", []byte("x")); c.good && err != nil || !c.good && (!errors.As(err, &f) || f.Code != joiner.ExitNotNow) {
			t.Errorf("%s, when it is written: %v", name, err)
		}
	}
}

// TestUndelivered: a full disk is not a wrong configuration.
func TestUndelivered(t *testing.T) {
	for err, want := range map[error]int{
		syscall.ENOSPC: joiner.ExitNotNow, syscall.EDQUOT: joiner.ExitNotNow, syscall.EIO: joiner.ExitNotNow, syscall.EROFS: joiner.ExitNotNow,
		syscall.EACCES: joiner.ExitNeedsHuman, syscall.EISDIR: joiner.ExitNeedsHuman, syscall.ENOTDIR: joiner.ExitNeedsHuman,
	} {
		if got := exit.WriteFailed(fmt.Errorf("write /x: %w", &os.PathError{Op: "write", Path: "/x", Err: err})); got.Code != want {
			t.Errorf("%v: code %d, want %d", err, got.Code, want)
		}
	}
	if full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0); err == nil {
		defer full.Close()
		var f *exit.Error
		if err := (&app{stdout: full}).deliver("it", []byte("x")); !errors.As(err, &f) || f.Code != joiner.ExitNotNow {
			t.Errorf("/dev/full: %v", err)
		}
	}
}

// TestDeliverable: the check writes as much as the drop-in and the environment file
// would take.
func TestDeliverable(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	unit := generator.Unit{EnvironmentFiles: []string{filepath.Join(dir, "set.env")}}
	if err := os.WriteFile(unit.EnvironmentFiles[0], []byte("ETCD_NAME=n1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	good, bad := filepath.Join(dir, "x.service.d", "99.conf"), filepath.Join(file, "below")
	config := joiner.EtcdConfig{Name: "n1"}
	for name, c := range map[string]struct {
		target target
		good   bool
	}{
		"a new directory":                           {target{dropIn: good, envFile: bad}, true},
		"no directory":                              {target{dropIn: bad}, false},
		"a directory in its place":                  {target{dropIn: dir}, false},
		"a shell that gives etcd a file":            {target{dropIn: good, unit: generator.Unit{Command: []string{"/bin/sh", "-c", "exec /usr/bin/etcd --config-file=/etc/etcd.yml"}}}, false},
		"no directory for the file that is asked":   {target{dropIn: good, envFile: bad, forced: true}, false},
		"no directory for the file that is needed":  {target{dropIn: good, envFile: bad, unit: unit}, false},
		"a directory for the file that is not read": {target{dropIn: good, envFile: filepath.Join(dir, "y", "env"), forced: true}, true},
	} {
		if err := c.target.deliverable(config); (err == nil) != c.good {
			t.Errorf("%s: %v", name, err)
		}
	}
	if left, err := os.ReadDir(filepath.Dir(good)); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

// TestHasRoom: a full /run is not a wrong configuration.
func TestHasRoom(t *testing.T) {
	for need, good := range map[uint64]bool{0: true, 1 << 62: false} {
		if err := hasRoom(t.TempDir(), need); (err == nil) != good || !good && !exit.Temporary(err) {
			t.Errorf("%d bytes: %v", need, err)
		}
	}
}

// TestReloadIsBounded: a reload waits for the rate limit of systemd, but not longer
// than the run may take, and logs it.
func TestReloadIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limited := fmt.Errorf("reload systemd: %w", generator.ErrRateLimited)
		for _, c := range []struct {
			fails    int
			patience time.Duration
			code     int
			said     int
		}{{0, time.Minute, 0, 0}, {2, time.Minute, 0, 2}, {100, 5 * time.Second, joiner.ExitNotNow, 3}} {
			said, start := 0, time.Now()
			reload := func(context.Context) error {
				if c.fails--; c.fails >= 0 {
					return limited
				}
				return nil
			}
			err := reloaded(t.Context(), reload, c.patience, func(string, ...any) { said++ })
			var f *exit.Error
			if code := 0; errors.As(err, &f) && f.Code != c.code || err == nil && code != c.code {
				t.Errorf("ends with %v, want code %d", err, c.code)
			}
			if said != c.said || time.Since(start) > c.patience {
				t.Errorf("said %d times, want %d; took %s of %s", said, c.said, time.Since(start), c.patience)
			}
		}
		hangs := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		var f *exit.Error
		if err := reloaded(t.Context(), hangs, time.Second, t.Logf); !errors.As(err, &f) || f.Code != joiner.ExitNotNow {
			t.Errorf("a reload that hangs ends with %v", err)
		}
	})
}

// TestPlaceOfOthers: root does not write where another user could place a link.
func TestPlaceOfOthers(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "theirs"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Join(dir, "theirs"), 0o777); err != nil {
		t.Fatal(err)
	}
	for flag, path := range map[string]string{"--env-file": dir + "/theirs/env", "--runtime-dir": dir + "/theirs"} {
		code, _, said := elastic(t, nil, "apply", "-name=n1", "--no-reload", flag+"="+path)
		if code != joiner.ExitNeedsHuman || !strings.Contains(said, dir+"/theirs can be written by users other than its owner") {
			t.Errorf("%s: code %d, %s", flag, code, said)
		}
	}
}
