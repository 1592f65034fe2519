// Package etcdbin finds the etcd binary of this host and its version. It also knows our etcd packages, which are
// installed side by side, one for each minor version, and chooses which of them a host runs.
//
// A unit runs either its own program, which is the etcd that its ExecStart= names, or one of those packages. A file on
// the host, the Record, says which, and has the minor version of the last start. Before each start, Choose selects an
// etcd from the record, the data and the cluster's version, and RecordStart updates the record.
//
// An upgrade only notes its target in the record (BeginUpgrade), and restarts etcd. Once the new etcd works,
// FinishUpgrade makes the change permanent. Until then the record has both versions, so that the host can return to the
// old one.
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

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// Source says how the version of this host's etcd is determined.
type Source struct {
	Given   bool           // the operator has given the version, or it does not matter, so no binary is run to find it
	Version joiner.Release // if Given; zero matches any version
	Binary  string         // the program to run; if empty, it is looked up in PATH
	Unit    string         // the unit whose ExecStart= names Binary; empty if the administrator named it

	Packages *Packages    // nil unless the unit is allowed to run the etcd packages; if set, Choose sets all other fields
	Chosen   Package      // zero if the unit runs its own program
	Lacks    *joiner.Lack // the package that would have been chosen, but is not installed
}

// Program is the etcd binary of this host. It caches the version, and notices when a package manager replaces the
// file. That can happen while elastic-etcd is waiting, which may take months with --standby.
type Program struct {
	Source
	file     os.FileInfo // identifies the binary that ran last; nil before the first run
	ranAt    time.Time
	last     joiner.Release
	err      error
	wasKnown bool // a version was known before
}

// HasDisappeared reports whether the version was known earlier but is unknown now, as happens while a
// package is being installed.
func (p *Program) HasDisappeared(now joiner.Release) bool { return p.wasKnown && !now.Known() }

// TemporaryError returns why the version is unknown if another try may succeed, and "" otherwise.
func (p *Program) TemporaryError() string {
	if p.err == nil || !etcdapi.Passing(p.err) {
		return ""
	}
	return p.err.Error()
}

// Release returns the version of etcd. It runs the binary only if the file may have changed.
func (p *Program) Release(ctx context.Context) (joiner.Release, error) {
	if !p.Given && p.isUnchanged() {
		return p.last, p.err
	}
	return p.Run(ctx)
}

// retryAfter is how long a failure is cached. It is short, because a binary that is still being
// copied fails to run only for a moment.
const retryAfter = 5 * time.Second

// isUnchanged reports whether the binary is the same file as in the last run.
func (p *Program) isUnchanged() bool {
	file, err := os.Stat(p.path())
	retryIsDue := p.err != nil && time.Since(p.ranAt) > retryAfter
	if err != nil || p.file == nil || retryIsDue {
		return false
	}
	return os.SameFile(file, p.file) && file.ModTime().Equal(p.file.ModTime()) && file.Size() == p.file.Size()
}

// Run returns the version of etcd without using the cache. It records the file's identity before it
// runs the binary, so that the next call of Release notices if the file was replaced meanwhile.
func (p *Program) Run(ctx context.Context) (joiner.Release, error) {
	path := p.path()
	if p.Given || path == "" {
		return p.Version, nil
	}

	p.file, _ = os.Stat(path)
	p.ranAt = time.Now()
	if p.err = p.checkRunnable(path); p.err == nil {
		p.last, p.err = etcdapi.LocalVersion(ctx, path)
	}

	if p.err != nil {
		p.last = joiner.Release{}
	}

	p.wasKnown = p.wasKnown || p.err == nil
	return p.last, p.err
}

// path returns the binary to run, "" if there is none.
func (p *Program) path() string {
	if p.Binary != "" {
		return p.Binary
	}
	for _, name := range []string{"etcd", "etcd2"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}

// checkRunnable returns an error if the unit starts a script. A script must not be run with --version, because it
// might ignore its arguments and start etcd.
func (p *Program) checkRunnable(path string) error {
	if p.Unit == "" {
		return nil
	}
	script, err := isScript(path)
	if err != nil {
		return fmt.Errorf("read the ExecStart= program of %s: %w", p.Unit, err)
	}
	if script {
		return fmt.Errorf("%s starts a script, %s, so the version of etcd cannot be determined: pass --etcd-binary or --etcd-version", p.Unit, path)
	}
	return nil
}

// WorksInSandbox reports whether a sandboxed process can still find out the version: either the version is given, or the
// binary is etcd itself rather than a script.
func (p *Program) WorksInSandbox() bool { return p.Given || isEtcd(p.path()) }

// EtcdPath returns the path of the binary if it is etcd itself rather than a script, and "" otherwise.
func (p *Program) EtcdPath() string {
	if path := p.path(); !p.Given && isEtcd(path) {
		return path
	}
	return ""
}

// isEtcd reports whether a program is etcd itself. A script or a launcher is treated differently, because there is
// no way to know which permissions it needs to start etcd.
func isEtcd(program string) bool {
	script, err := isScript(program)
	if err != nil || script {
		return false
	}
	file, err := filepath.EvalSymlinks(program)
	return err == nil && strings.HasPrefix(filepath.Base(file), "etcd")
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
