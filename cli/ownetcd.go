package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// localEtcd says where the version of this host's etcd comes from.
type localEtcd struct {
	told    bool           // the version is given, or does not matter: no binary is run
	version joiner.Release // zero = any
	binary  string         // to run; "" = the one in PATH
	unit    string         // whose ExecStart= names the binary; "" = the administrator named it
}

// ownEtcd is this host's etcd. A package may replace it while elastic-etcd waits, with
// --standby for months.
type ownEtcd struct {
	localEtcd
	file  os.FileInfo // of the binary that ran last; nil = none did
	asked time.Time
	last  joiner.Release
	err   error
	known bool // a version was known before
}

// missing reports whether the version was known before and is not now, as while a
// package is installed.
func (e *ownEtcd) missing(now joiner.Release) bool { return e.known && !now.Known() }

// late returns why the version is unknown, if that may pass.
func (e *ownEtcd) late() string {
	if e.err == nil || !etcdapi.Passing(e.err) {
		return ""
	}
	return e.err.Error()
}

// look returns the version. It runs the binary only if that may have changed.
func (e *ownEtcd) look(ctx context.Context) (joiner.Release, error) {
	if !e.told && e.holds() {
		return e.last, e.err
	}
	return e.ask(ctx)
}

// askAgain is how long a failure is remembered: a binary that is still being copied
// cannot run.
const askAgain = 5 * time.Second

// holds reports whether the binary is the same file as in the last run.
func (e *ownEtcd) holds() bool {
	file, err := os.Stat(e.path())
	if err != nil || e.file == nil || e.err != nil && time.Since(e.asked) > askAgain {
		return false
	}
	return os.SameFile(file, e.file) && file.ModTime().Equal(e.file.ModTime()) && file.Size() == e.file.Size()
}

// ask always runs the binary. It reads the file's identity first: if the file is
// replaced meanwhile, the next look runs the new one.
func (e *ownEtcd) ask(ctx context.Context) (joiner.Release, error) {
	path := e.path()
	if e.told || path == "" {
		return e.version, nil
	}
	e.file, _ = os.Stat(path)
	e.asked = time.Now()
	if e.err = e.askable(path); e.err == nil {
		e.last, e.err = etcdapi.LocalVersion(ctx, path)
	}
	if e.err != nil {
		e.last = joiner.Release{}
	}
	e.known = e.known || e.err == nil
	return e.last, e.err
}

// path returns the binary to run, "" if there is none.
func (e *ownEtcd) path() string {
	if e.binary != "" {
		return e.binary
	}
	for _, name := range []string{"etcd", "etcd2"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}

// askable refuses to run the script of a unit: it might start etcd, whatever its
// arguments.
func (e *ownEtcd) askable(path string) error {
	if e.unit == "" {
		return nil
	}
	script, err := isScript(path)
	if err != nil {
		return fmt.Errorf("read the ExecStart= program of %s: %w", e.unit, err)
	}
	if script {
		return fmt.Errorf("%s starts a script, %s, which cannot tell the version: give -etcd-binary or -etcd-version", e.unit, path)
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

// confinable reports whether a confined process can still learn the version.
func (e *ownEtcd) confinable() bool { return e.told || isEtcd(e.path()) }
