package apply

// This file has what apply leaves below /run for the backstop: the record of its last run, and the permit.

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
)

// outcome is how far a run of apply has come.
type outcome string

const (
	undecided   outcome = "undecided" // it still runs, was killed, or has failed in a way that a retry may cure
	refused     outcome = "refused"   // a retry is useless
	allowsData  outcome = "data"      // etcd may start on the data in WALDir
	allowsEmpty outcome = "empty"     // etcd may start without data
	byBackstop  outcome = "backstop"  // no apply has run, and the backstop has made the decision
)

func (o outcome) allows() bool    { return o == allowsData || o == allowsEmpty }
func (o outcome) isFailure() bool { return o == undecided || o == refused }

// run is the record of the last apply for a unit.
type run struct {
	Outcome outcome `json:"outcome"`
	// Runner is the unit in which apply runs before etcd: etcd's own, or a oneshot. Command is its command, if systemd
	// has reported that. A run by hand keeps both, because they show whether the unit still has its hook.
	Runner  string   `json:"runner"`
	Command []string `json:"command"`
	// Invocation is systemd's ID of the start of Runner, or "" for a run by hand.
	Invocation string `json:"invocation"`
	// WALDir is where apply has expected the WAL, or "".
	WALDir string `json:"wal_dir"`
	// HasMarker means that the permit lasts as long as hookstate.PermitMarker is in WALDir.
	HasMarker bool `json:"marker,omitempty"`
}

// isPermitValid reports whether the data is still as it was when the run gave its permit.
func (r run) isPermitValid() bool {
	if r.Outcome != allowsEmpty {
		return hasWAL(r.WALDir)
	}
	return !r.HasMarker || fspath.Exists(filepath.Join(r.WALDir, hookstate.PermitMarker))
}

// permitFiles are the files of the unit with this name.
type permitFiles string

func (f permitFiles) record() string { return generator.RuntimeFile(string(f), ".apply") }

// permit is a link to the WAL directory. It exists from a successful apply until a start uses it.
func (f permitFiles) permit() string { return generator.PermitPath(string(f)) }

func (f permitFiles) lastRun() run {
	r, _ := atomicfile.ReadJSON[run](f.record()) // there is none before the first run since the boot
	return r
}

func (f permitFiles) hasPermit() bool {
	_, err := os.Lstat(f.permit())
	return err == nil
}

func (f permitFiles) revoke() error {
	if err := os.Remove(f.permit()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// save replaces the record and the permit. The record is only for root, because a command may contain a password.
func (f permitFiles) save(r run) error {
	err := errors.Join(f.revoke(), atomicfile.WriteJSON(f.record(), r, 0o600))
	if err != nil || !r.Outcome.allows() {
		return err
	}
	return atomicfile.Symlink(r.WALDir, f.permit())
}

// grant allows the next start of the unit. etcd 2 would mistake a marker for its WAL.
func (f permitFiles) grant(s settings.Settings, etcd joiner.Version) (err error) {
	p := s.Policy
	r := f.lastRun()
	r.Outcome, r.WALDir, r.HasMarker = allowsData, walDirOf(p.DataDir, p.WALDir), false
	if !hasWAL(r.WALDir) {
		r.Outcome = allowsEmpty
	}
	if r.Outcome == allowsEmpty && etcd.Major != 2 {
		err = s.Next.Owner().MarkEmptyWAL(p.DataDir, p.WALDir, hookstate.PermitMarker)
		r.HasMarker = err == nil
	}
	return errors.Join(err, f.save(r))
}

// linkWAL updates hookstate.WALLink, unless the directory is unknown.
func (f permitFiles) linkWAL(dir string) error {
	link := hookstate.WALLink(string(f))
	if current, _ := os.Readlink(link); dir == "" || current == dir {
		return nil
	}
	return atomicfile.Symlink(dir, link)
}

// recordOwnDecision is for a backstop that has decided.
func (f permitFiles) recordOwnDecision() error {
	r := f.lastRun()
	r.Outcome, r.Invocation = byBackstop, ""
	return f.save(r)
}

// recordRun withdraws the permit of an earlier run, and writes or removes the backstop's drop-in. It reports whether
// the unit has a backstop, or will have one after a reload.
func recordRun(ctx context.Context, t *etcdunit.Target, o outcome, walDir string) (hasBackstop bool, err error) {
	files := permitFiles(t.Name)
	runner, precedesStart := t.FindRunner(ctx)
	hasBackstop = t.Unit.HasDropIn(generator.BackstopName)
	if precedesStart {
		err = t.WriteBackstop(runner.Name)
		hasBackstop = hasBackstop || t.NeedsBackstop()
	}
	if !hasBackstop {
		return false, err
	}

	r := files.lastRun()
	isSameStart := r.Invocation == runner.Invocation && runner.Current == nil // after a reload
	// A reload during a start makes systemd forget which command is running, so keep what was recorded before it.
	if precedesStart && !isSameStart {
		r.Runner, r.Command = runner.Name, runner.Current
	}
	r.Outcome, r.Invocation, r.WALDir = o, runner.Invocation, cmp.Or(walDir, r.WALDir)
	ofUnit, _ := t.AsLoaded().WALDir(false)
	return true, errors.Join(err, files.linkWAL(cmp.Or(ofUnit, r.WALDir)), files.save(r))
}

// givenWALDir returns the WAL directory that follows from the flags and variables of elastic-etcd, or "".
func givenWALDir(flags conffile.HookFlags, env environ.Vars) string {
	given := func(flag string) string { return cmp.Or(flags.Get(flag), env.Get(environ.OfFlag(flag))) }
	return walDirOf(given("data-dir"), given("wal-dir"))
}

func walDirOf(dataDir, walDir string) string {
	if dataDir == "" && walDir == "" {
		return ""
	}
	dir, _ := filepath.Abs(cmp.Or(walDir, filepath.Join(dataDir, "member", "wal"))) // systemd sets a directory
	return dir
}
