// Package etcdbin finds the etcd program of this host, and asks it for its version.
package etcdbin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// Source says where the version of this host's etcd comes from.
type Source struct {
	Given   bool           // the version is given, or does not matter: no binary is run
	Version joiner.Release // zero = any
	Binary  string         // to run; "" = the one in PATH
	Unit    string         // whose ExecStart= names the binary; "" = the administrator named it
}

// Program is this host's etcd. A package may replace it while elastic-etcd waits, with
// --standby for months.
type Program struct {
	Source
	file  os.FileInfo // of the binary that ran last; nil = none did
	asked time.Time
	last  joiner.Release
	err   error
	known bool // a version was known before
}

// Missing reports whether the version was known before and is not now, as while a
// package is installed.
func (e *Program) Missing(now joiner.Release) bool { return e.known && !now.Known() }

// TemporaryError returns why the version is unknown, if that may pass.
func (e *Program) TemporaryError() string {
	if e.err == nil || !etcdapi.Passing(e.err) {
		return ""
	}
	return e.err.Error()
}

// Release returns the version. It runs the binary only if that may have changed.
func (e *Program) Release(ctx context.Context) (joiner.Release, error) {
	if !e.Given && e.unchanged() {
		return e.last, e.err
	}
	return e.Run(ctx)
}

// retryAfter is how long a failure is remembered: a binary that is still being copied
// cannot run.
const retryAfter = 5 * time.Second

// unchanged reports whether the binary is the same file as in the last run.
func (e *Program) unchanged() bool {
	file, err := os.Stat(e.path())
	if err != nil || e.file == nil || e.err != nil && time.Since(e.asked) > retryAfter {
		return false
	}
	return os.SameFile(file, e.file) && file.ModTime().Equal(e.file.ModTime()) && file.Size() == e.file.Size()
}

// Run always runs the binary. It reads the file's identity first: if the file is
// replaced meanwhile, the next look runs the new one.
func (e *Program) Run(ctx context.Context) (joiner.Release, error) {
	path := e.path()
	if e.Given || path == "" {
		return e.Version, nil
	}
	e.file, _ = os.Stat(path)
	e.asked = time.Now()
	if e.err = e.checkRunnable(path); e.err == nil {
		e.last, e.err = etcdapi.LocalVersion(ctx, path)
	}
	if e.err != nil {
		e.last = joiner.Release{}
	}
	e.known = e.known || e.err == nil
	return e.last, e.err
}

// path returns the binary to run, "" if there is none.
func (e *Program) path() string {
	if e.Binary != "" {
		return e.Binary
	}
	for _, name := range []string{"etcd", "etcd2"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}

// checkRunnable refuses to run the script of a unit: it might start etcd, whatever its
// arguments.
func (e *Program) checkRunnable(path string) error {
	if e.Unit == "" {
		return nil
	}
	script, err := isScript(path)
	if err != nil {
		return fmt.Errorf("read the ExecStart= program of %s: %w", e.Unit, err)
	}
	if script {
		return fmt.Errorf("%s starts a script, %s, which cannot tell the version: give -etcd-binary or -etcd-version", e.Unit, path)
	}
	return nil
}

func isScript(path string) (bool, error) {
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	var head [2]byte
	if _, err := io.ReadFull(f, head[:]); err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("read %s: %w", path, err)
	}
	return string(head[:]) == "#!", nil
}

// Confinable reports whether a confined process can still learn the version.
func (e *Program) Confinable() bool { return e.Given || isEtcd(e.path()) }

// isEtcd reports whether a program is an etcd, not a script or launcher that may need any
// right to start one.
func isEtcd(program string) bool {
	script, err := isScript(program)
	if err != nil || script {
		return false
	}
	file, err := filepath.EvalSymlinks(program)
	return err == nil && strings.HasPrefix(filepath.Base(file), "etcd")
}
