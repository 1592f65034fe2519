package apply

// The backstop is the last command before etcd in a unit that may not obey apply: see generator.BackstopName. It goes
// by what has happened in this start, and not by what the unit's scripts seem to do.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// dataState says whether the etcd that is about to start will find its WAL. A database alone is not enough, because
// etcd would bootstrap beside it.
type dataState int

const (
	dataAbsent dataState = iota
	dataPresent
	dataUnknown // a wrapper that cannot be analyzed chooses the directory
)

// backstopFacts are what the backstop knows of a start.
type backstopFacts struct {
	data      dataState
	isWired   bool // the generator's apply has decided this start
	hasFiles  bool // the host has a configuration for the unit
	hasPermit bool // see run.isPermitValid
	isKeptOff bool // the data directory has a joiner.KeptOff, and no apply has overruled it

	outcome  outcome // of the last apply, or "" if that belongs to an earlier start of its unit
	isByHand bool    // that apply ran outside of any start
	// isRunnerActive means that it ran in another unit, such as a oneshot with RemainAfterExit=, which systemd has
	// not run again.
	isRunnerActive bool
	// isHookRemoved means that the unit no longer has the command or the oneshot, and so the drop-in is a leftover.
	isHookRemoved bool
}

type backstopStep int

const (
	letStart backstopStep = iota
	letStartUnchecked
	repeatFailure
	refuseOldDecision
	refuseKeptOff
	decideFromFiles
)

func (f backstopFacts) next() backstopStep {
	isOfHook := f.outcome != "" && !f.isByHand && !f.isHookRemoved
	switch {
	case f.isWired:
		return letStart
	case f.outcome == byBackstop && f.hasFiles: // its last decision would otherwise hide each edit of the settings
		return decideFromFiles
	case f.isKeptOff && !f.isHookRemoved:
		return refuseKeptOff
	case f.data == dataPresent:
		return letStart
	case f.outcome.allows() && f.hasPermit:
		// apply has allowed this start, such as a join, and no start has used up that permit.
		return letStart
	case f.isHookRemoved && !f.hasFiles:
		// The operator has taken elastic-etcd out of the unit, and only the backstop's drop-in is left.
		return letStart
	case isOfHook && f.outcome.isFailure():
		// The hook has failed or was killed, and its script or its unit has dropped the exit status.
		return repeatFailure
	case f.data == dataUnknown: // it may be a sound member, and nothing has spoken against it
		return letStartUnchecked
	case isOfHook && f.isRunnerActive: // etcd has had data since, and has lost it
		return refuseOldDecision
	}
	return decideFromFiles
}

// Backstop is one run of the backstop.
type Backstop struct {
	Unit   string
	Env    environ.Vars
	Stderr io.Writer
}

// Check returns a failure if etcd must not start. If nothing has decided this start, it leaves that to the caller, who
// must run a Command with IsBackstop.
func (b Backstop) Check(ctx context.Context) (isUndecided bool, failure *exit.Error) {
	files := permitFiles(b.Unit)
	last := files.lastRun()
	t, err := etcdunit.Named(ctx, b.Unit)
	if err != nil {
		return false, b.checkWithoutSystemd(last, err)
	}
	defer t.Close()

	if !t.Unit.Preparing { // no start follows
		_ = files.revoke() // a permit that stays lapses with its data or its marker
		return false, nil
	}

	f := b.observe(ctx, t, last)
	switch f.next() {
	case decideFromFiles:
		return true, nil
	case repeatFailure:
		return false, b.repeatFailure(ctx, t, last)
	case refuseOldDecision:
		keepDown(ctx, t.Name, io.Discard) // its advice would not help
		return false, exit.Refused(fmt.Errorf("etcd would find no data, and %s has not decided this start, "+
			"because it is still active from an earlier one", last.Runner)).
			WithHintf("run `systemctl restart %s && systemctl start %s`",
				format.ShellWord(last.Runner), format.ShellWord(t.Name))
	case refuseKeptOff:
		keepDown(ctx, t.Name, io.Discard)
		return false, exit.Refused(errors.New("this host has left its cluster, or waits for a recovery")).
			WithHintf("to see how it starts again, run: `elastic-etcd plan`")
	case letStartUnchecked:
		logging.PrintMessage(b.Stderr, "etcd starts although apply has not run, "+
			"because it is unknown where its wrapper keeps the data: set ELASTIC_ETCD_DATA_DIR in "+t.Name)
	case letStart:
	}

	// If etcd fails before it has a WAL, systemd restarts it without running an active oneshot again, so the permit of
	// that oneshot must last until its marker is gone.
	if mayFailBeforeData := f.isRunnerActive && last.HasMarker && f.data != dataPresent; !mayFailBeforeData {
		_ = files.revoke() // the next start of its runner ends it too
	}
	clearRefusal(ctx, t, b.Stderr) // a refusal that the unit has ignored must not cost etcd its Restart=
	return false, nil
}

func (b Backstop) checkWithoutSystemd(last run, cause error) *exit.Error {
	if slices.ContainsFunc(recordedWALDirs(b.Unit, last, b.Env), hasWAL) {
		return nil
	}
	return exit.NotNow(fmt.Errorf("cannot find out from systemd whether etcd has data: %w", cause))
}

func (b Backstop) observe(ctx context.Context, t *etcdunit.Target, last run) backstopFacts {
	f := backstopFacts{
		data:      dataOf(t, last, b.Env),
		isWired:   t.Unit.HasWiring(),
		hasPermit: permitFiles(t.Name).hasPermit() && last.isPermitValid(),
		outcome:   last.Outcome,
		isByHand:  last.Invocation == "",
	}
	f.isKeptOff = !f.hasPermit && datadir.ReadKeptOff(dataDirOf(t, nil, b.Env)) != nil
	if f.data == dataPresent && f.outcome != byBackstop && !f.isKeptOff {
		return f
	}

	conf, _ := conffile.Read("") // the decision reports its mistakes
	f.hasFiles = conf != nil && conf.Unit == t.Name

	runner, isStillWired := runnerOf(ctx, t, last)
	f.isRunnerActive = runner.Name != t.Name && runner.Up
	f.isHookRemoved = last.Runner != "" && !isStillWired && !t.Unit.ShowsApply()

	hasStartedAgain := runner.Invocation != "" && runner.Invocation != last.Invocation
	if hasStartedAgain && !f.isByHand {
		// The record is from an earlier start of the unit that runs apply. In its current start, apply was not reached.
		f.outcome = ""
	}
	return f
}

// runnerOf returns the unit of a run as it is now, and whether a start of etcd still leads to that run's command.
func runnerOf(ctx context.Context, t *etcdunit.Target, r run) (runner generator.Unit, isStillWired bool) {
	if slices.Contains(slices.Concat(t.Unit.Needs, t.Unit.After), r.Runner) {
		runner, _ = t.Manager.Unit(ctx, r.Runner) // without an answer, the permit alone decides
		return runner, true
	}

	isCommand := func(command []string) bool { return slices.Equal(command, r.Command) }
	hasCommand := r.Command == nil || slices.ContainsFunc(t.Unit.Prelude, isCommand)
	return t.Unit, r.Runner == t.Name && hasCommand
}

// repeatFailure leaves the status of the unit as it is, because that has the reason of apply.
func (b Backstop) repeatFailure(ctx context.Context, t *etcdunit.Target, last run) *exit.Error {
	logging.PrintMessage(b.Stderr,
		t.Name+" fails, because etcd would start without data, and apply has not allowed that")
	if last.Outcome == undecided {
		return exit.Silently(joiner.ExitNotNow)
	}

	if !t.Unit.KeptDown() {
		keepDown(ctx, t.Name, b.Stderr)
	}
	return exit.Silently(joiner.ExitNeedsHuman)
}

// errHookNotReached is the result of a backstop that has nothing to decide from. A retry can help, because a script may
// skip apply until some file is there.
func errHookNotReached(unit string) error {
	return exit.NotNow(errors.New("etcd would find no data, and no command of " + unit + " has run " +
		"elastic-etcd apply for this start, so it would bootstrap a cluster of its own")).
		WithHintf("make the unit's script reach apply at each start, or set ELASTIC_ETCD_HOSTS or another source " +
			"of members in /etc/elastic-etcd/elastic-etcd.conf, and run `systemctl daemon-reload`")
}

// dataOf looks for the WAL in the directory that etcd itself will use. Only if that directory is uncertain, it also
// accepts those that elastic-etcd has recorded. Otherwise they prove nothing, because an etcd that starts without a
// decision does not get the settings of elastic-etcd.
func dataOf(t *etcdunit.Target, last run, env environ.Vars) dataState {
	// The argument allows for an unknown container image that chooses a directory on a volume by itself. After a
	// failure of apply, that is not assumed.
	dir, isCertain := t.AsLoaded().WALDir(!last.Outcome.isFailure())
	dirs := []string{dir}
	if !isCertain {
		dirs = append(dirs, recordedWALDirs(t.Name, last, env)...)
	}
	dirs = filter.Drop(dirs, func(dir string) bool { return dir == "" })

	switch {
	case len(dirs) == 0 && !isCertain:
		return dataUnknown
	case slices.ContainsFunc(dirs, hasWAL):
		return dataPresent
	}
	return dataAbsent
}

// dataDirOf returns the data directory as far as it is known before the settings are resolved, or "".
func dataDirOf(t *etcdunit.Target, flags conffile.HookFlags, env environ.Vars) string {
	return cmp.Or(flags.Get("data-dir"), env.Get(environ.OfFlag("data-dir")), t.AsLoaded().OnHost("data-dir"))
}

func recordedWALDirs(unit string, last run, env environ.Vars) []string {
	lastStart := statedir.StartFileOf(cmp.Or(env.Get(environ.OfFlag("history-dir")), statedir.DefaultHistoryDir), unit)
	return []string{last.WALDir, givenWALDir(nil, env), lastStart.WALDir()}
}

func hasWAL(dir string) bool { return datadir.HasData("", dir) }
