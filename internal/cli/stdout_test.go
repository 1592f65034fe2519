package cli

import (
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestFullStdout: a failure to write the output is reported neither as success nor as a usage error.
func TestFullStdout(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skipf("SKIPPED: %v", err)
	}
	defer full.Close()

	service := discoveryService(t)
	_, token, _ := elastic(t, nil, "discovery", "new", "--size=1", "--server="+service)
	host := " -name=n1 -initial-advertise-peer-urls=http://127.9.9.2:1 -client-port=2 -data-dir=" + t.TempDir() + " -discovery=" + token
	lines := []string{"--help", "help", "help plan", "snapshot help save", "--version", "version -o json", "completion bash", "complete st",
		"discovery new --size=1 --server=" + service, "discovery show " + token, "discovery show -o json " + token,
		"plan" + host, "plan -o json" + host, "status --watch" + host, "explain -o json",
		"snapshot list -o json " + t.TempDir(), "snapshot prune -o json " + t.TempDir()}
	for _, c := range help.DocumentedCommands(blankApp().root()) {
		lines = append(lines, c.Name+" --help")
	}

	for _, line := range lines {
		var log strings.Builder
		a := newApp(input{args: strings.Fields("elastic-etcd " + line), env: environ.Vars{"ELASTIC_ETCD_HISTORY_DIR=" + t.TempDir()}, hostRoot: t.TempDir()}, full, &log)
		if code := a.run(t.Context()); code != exit.CodeUnexpected && code != joiner.ExitNotNow || !strings.Contains(log.String(), "no space left") || strings.Contains(log.String(), "--help") {
			t.Errorf("%s: exit code %d: %s", line, code, &log)
		}
	}
}

func discoveryService(t *testing.T) (url string) {
	t.Helper()
	store, err := server.Open(filepath.Join(t.TempDir(), "tokens.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })

	service, err := server.New(store, server.Options{})
	if err != nil {
		t.Fatal(err)
	}

	s := httptest.NewServer(service)
	t.Cleanup(s.Close)
	return s.URL
}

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

// TestStdoutWithoutReader checks that if nothing reads the output, the run exits before it changes the membership.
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
		"a file that is open to be read": {open(t, "stdout_test.go", os.O_RDONLY), false},
		"a descriptor that is closed":    {closed, false},
	} {
		err := output.Printer{Out: c.stdout}.CheckReader()
		if (err == nil) != c.good || err != nil && !exit.Temporary(err) {
			t.Errorf("%s: %v", name, err)
		}
		var f *exit.Error
		if err := newApp(input{}, c.stdout, nil).term.Deliver("it", output.Verbatim("x")); c.good && err != nil || !c.good && (!errors.As(err, &f) || f.Code != joiner.ExitNotNow) {
			t.Errorf("%s, when it is written: %v", name, err)
		}
	}
}

// TestUndelivered checks that a full disk is reported as a temporary failure, not as a configuration error.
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
		if err := newApp(input{}, full, nil).term.Deliver("it", output.Verbatim("x")); !errors.As(err, &f) || f.Code != joiner.ExitNotNow {
			t.Errorf("/dev/full: %v", err)
		}
	}
}

// TestDirectoryWritableByOthers checks that root does not write to a directory in which another user could place a
// link.
func TestDirectoryWritableByOthers(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "theirs"), 0o755); err != nil {
		t.Fatal(err)
	}

	if err := os.Chmod(filepath.Join(dir, "theirs"), 0o777); err != nil {
		t.Fatal(err)
	}

	for flag, path := range map[string]string{"--env-file": dir + "/theirs/env", "--runtime-dir": dir + "/theirs"} {
		code, _, said := elastic(t, []string{"ELASTIC_ETCD_RUNTIME_DIR=/nonexistent"}, "apply", "-name=n1", "--no-reload", flag+"="+path)
		if code != joiner.ExitNeedsHuman || !strings.Contains(said, dir+"/theirs can be written by users other than its owner") {
			t.Errorf("%s: code %d, %s", flag, code, said)
		}
	}
}

func TestClosedOutputInterrupts(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	reader, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := untilHangup(t.Context(), io.Discard, file, pipe)
		defer cancel()
		synctest.Wait() // for the first poll
		if ctx.Err() != nil {
			t.Error("it is interrupted while all outputs are open")
		}
		reader.Close()
		select {
		case <-ctx.Done():
		case <-time.After(time.Hour): // virtual time. A child process of another test may briefly keep the pipe open
			t.Error("it goes on although nothing reads the pipe")
		}
	})
}
