package etcdunit

// This file says how a unit runs apply, and what follows from that. Only code that writes units or words advice should
// look at the Wiring itself.

import (
	"time"

	"path/filepath"
	"slices"

	"github.com/prometheus/procfs"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Wiring is the way in which a unit runs apply before each start of etcd.
type Wiring int

// The ways.
const (
	Unwired        Wiring = iota
	ByGenerator           // the generator's drop-in
	ByCopiedDropIn        // a copy of that drop-in, as from contrib/systemd
	ByHook                // a line, a script or a oneshot of the operator, whose flags are known
	ByOtherCommand        // elastic-etcd.service, or a line whose flags are not known
	ByBackstop            // only for that process: nothing else has decided the start
)

// wiringOf returns how a unit runs apply. The caller must say whether it has a hook, because the unit's properties do
// not show one that a script runs. Only the running hook knows that, and the host's configuration, which has the record
// of the hook's last start.
func wiringOf(u generator.Unit, hasHook bool) Wiring {
	switch {
	case hasHook:
		return ByHook
	case u.Generated():
		return ByGenerator
	case u.HasWiring():
		return ByCopiedDropIn
	case u.Wired:
		return ByOtherCommand
	}
	return Unwired
}

// use replaces t.Unit by u, and updates what follows from it. The wirings ByHook and ByBackstop are kept, because u
// cannot show them.
func (t *Target) use(u generator.Unit) {
	t.Unit = u
	if t.Wiring != ByBackstop {
		t.Wiring = wiringOf(u, t.Wiring == ByHook)
	}
	t.readStarts()
}

// useConfig adds the files and the hook of a configuration to the unit.
func (t *Target) useConfig(conf *conffile.Config) {
	u := t.Unit
	if conf.PlannedUnit != nil {
		u = *conf.PlannedUnit
		u.Wired = true // as it will be once the configuration is installed
	}

	t.Wiring = wiringOf(u, conf.HasHook())
	t.use(conf.AddTo(u))
}

// FindOwnPlace is for apply. It finds out whether this process is a command of the unit, and so may be its hook.
func (t *Target) FindOwnPlace() {
	t.runsInUnit = t.Unit.CanBeHooked() && generator.OwnUnit() == t.Name
	t.Wiring = wiringOf(t.Unit, t.runsInUnit && !t.Unit.HasWiring())
}

// RunsApply reports whether elastic-etcd decides each start of the unit, in whatever way.
func (t *Target) RunsApply() bool { return t.Wiring != Unwired }

// StartsWithoutDecision reports whether the unit starts etcd without asking elastic-etcd in any way. A boot script may
// run that outside of the unit, and then leaves a drop-in, or a record in the history.
func (t *Target) StartsWithoutDecision(historyDir string) bool {
	if t.Manager == nil || t.RunsApply() || t.Unit.RunsElasticEtcd() {
		return false
	}
	return !t.Unit.HasDropIn(generator.DropInName) && !decisionlog.HasPrintedStart(historyDir, bootTime())
}

// bootTime returns the zero time if it is unknown.
func bootTime() time.Time {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return time.Time{}
	}
	stat, _ := proc.Stat()
	return time.Unix(int64(stat.BootTime), 0)
}

func runsApply(u generator.Unit) bool { return wiringOf(u, false) != Unwired }

// runsPromote reports whether the unit gets an ExecStartPost=. elastic-etcd.service adds none, even on a configured host.
func (t *Target) runsPromote() bool {
	if t.oneshot != nil {
		return t.Unit.HasDropIn(generator.HookName)
	}
	return t.RunsApply() && t.Wiring != ByOtherCommand
}

// DecidesStart reports whether this process is a command of the unit that precedes the start of etcd.
func (t *Target) DecidesStart() bool { return (t.IsGate && t.Unit.Deciding) || t.runsInUnit }

// IsRetried reports whether a failure of this process makes etcd's unit fail, so that systemd retries the start because
// of Restart=. That is not so in a oneshot unit.
func (t *Target) IsRetried() bool {
	return t.IsGate || t.Wiring == ByBackstop || (t.Wiring == ByHook && t.oneshot == nil)
}

// IsAutoRestart reports whether the unit is starting because of Restart=.
func (t *Target) IsAutoRestart() bool { return t.isStarting() && t.Unit.AutoRestart }

func (t *Target) isStarting() bool { return t.Unit.Deciding || t.DecidesStart() }

// StartFollows reports whether the unit starts with the decision of this process. A oneshot, or an operator, precedes a
// start unless etcd is running already.
func (t *Target) StartFollows(isEtcdRunning bool) bool {
	precedesStart := !t.IsGate && !isEtcdRunning
	return t.Manager != nil && (t.isStarting() || precedesStart)
}

// OwnInvocation returns systemd's ID of the start to which this process belongs, or "" outside of the unit.
func (t *Target) OwnInvocation() string {
	if t.IsGate || t.runsInUnit {
		return t.Unit.Invocation
	}
	return ""
}

// skippedRefusal returns why the generator refuses to start the unit u, which was read after a reload, or "". If the
// configuration has become invalid, the generator replaces the gate by a command that refuses. systemd does not run
// that command in the start that is in progress, so this process must refuse in its place.
func (t *Target) skippedRefusal(u generator.Unit) string {
	if !t.IsGate {
		return ""
	}
	return u.Refusal()
}

// StartsEtcd reports whether the unit starts an etcd right after this run. It returns false if etcd runs in a
// container, because podman or a command of the unit replaces a container that was left running.
func (t *Target) StartsEtcd() bool {
	return t.DecidesStart() && slices.Contains([]string{"etcd", "etcd2"}, filepath.Base(t.Unit.Program()))
}

// CheckReloadable returns an error if the host's configuration has become invalid since systemd last
// read it. A reload would then remove the ExecCondition= that is running now from the unit, and systemd would go on to
// start etcd without its settings. It reads the files again, because a start may have waited for days.
func (t *Target) CheckReloadable() error {
	if !t.IsGate || t.Wiring != ByGenerator {
		return nil
	}
	if _, err := conffile.Read(t.HostRoot); err != nil {
		return exit.Refused(advice.Errorf("the configuration of this host was changed, and contains errors: "+
			"%s (correct them, then run: `systemctl daemon-reload && systemctl restart %s`)",
			format.OneLine(err), t.Name))
	}
	return nil
}

// CheckEnvironment returns the error that DropUntrustedEnv would return when it runs before a start of the unit.
func (t *Target) CheckEnvironment() error {
	unsafeFiles := t.Unit.Strangers()
	if t.Wiring != ByGenerator || len(unsafeFiles) == 0 {
		return nil
	}

	var env environ.Vars
	for name, value := range t.Unit.Process().Environ {
		env = append(env, name+"="+value)
	}
	return rejectUntrusted(env, t.Unit.Trusted(), unsafeFiles)
}
