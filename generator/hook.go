package generator

// A hook is "elastic-etcd apply" in an ExecStartPre= or ExecCondition= that the operator has written into etcd's unit. It
// takes the place of the generator's drop-in, so it adds by itself what else that drop-in would set.

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/unitfile"
)

const (
	// HookName is the drop-in that a hook writes for its own unit.
	HookName = "10-elastic-etcd-hook.conf"
	// HookConfigName is the drop-in that the generator writes in place of WiringName for a unit that has a hook. It
	// passes the host's configuration, and runs no command.
	HookConfigName = "10-elastic-etcd-config.conf"
)

// HasWiring reports whether the unit has the drop-in WiringName, from the generator or as a copy.
func (u Unit) HasWiring() bool { return u.HasDropIn(WiringName) }

// HasDropIn reports whether systemd has loaded a drop-in with this name for the unit.
func (u Unit) HasDropIn(name string) bool {
	return slices.ContainsFunc(u.DropIns, func(path string) bool { return filepath.Base(path) == name })
}

// CanBeHooked reports whether a process of the unit would now be a hook: systemd is running the commands that precede the
// start, and the unit is no oneshot.
func (u Unit) CanBeHooked() bool { return (u.Deciding || u.Preparing) && !u.Oneshot }

// LooksLikeEtcd reports whether the unit starts an etcd, judging by its name, its command, or the variable ETCD_NAME.
func (u Unit) LooksLikeEtcd() bool {
	return namedLikeEtcd(u.Name) || runsEtcd(strings.Join(u.Command, " ")) || u.environment("")["ETCD_NAME"] != ""
}

var (
	promoteLine  = lazyregexp.New(`elastic-etcd["']?\s+(\S+\s+)*"?promote"?(\s|$)`)
	etcdVariable = lazyregexp.New(`\$\{?ETCD_`)
)

// HookOptions describe a hook for Unit.HookDropIn.
type HookOptions struct {
	Binary    string   // the path of elastic-etcd
	Flags     []string // each as --NAME=VALUE
	Files     []string // of the host's configuration
	IsOneshot bool     // it runs in a unit of its own, so etcd's unit neither waits nor retries for it
}

// HookDropIn returns the drop-in HookName. It has those settings of Wiring that the unit does not set itself.
//
// It omits the dependencies on the network and on mounts, because systemd does not act on them during a start, and the
// drop-in is gone at the next boot. apply waits for both by itself, and writeForOtherHooks covers a mount that fails.
func (u Unit) HookDropIn(o HookOptions) ([]byte, error) {
	own := u.ownTexts()
	options := []*unit.UnitOption{unit.NewUnitOption("Unit", "Before", HoldUnit)}
	add := func(section, name, value string, synonyms ...string) {
		isSet := func(setting string) bool { // systemd still accepts the old names of the start limit in [Service]
			return len(unitfile.Values(own, section, setting))+len(valuesOf(setting, own)) > 0
		}
		if !slices.ContainsFunc(append(synonyms, name), isSet) {
			options = append(options, unit.NewUnitOption(section, name, value))
		}
	}

	if !o.IsOneshot {
		add("Unit", "StartLimitIntervalSec", "0", "StartLimitInterval", "StartLimitBurst")
		add("Service", "NotifyAccess", "all")
	}
	add("Service", "Restart", "on-failure")
	add("Service", "RestartSec", RetryPause.String())
	if u.startTimeoutUSec <= patientTimeoutUSec || u.HasDropIn(TimeoutName) { // DefaultTimeoutStartSec= may be longer
		add("Service", "TimeoutStartSec", patientTimeout, "TimeoutSec")
	}

	files, err := Wiring{Files: o.Files}.environmentFiles()
	if err != nil {
		return nil, err
	}

	commands, err := u.hookCommands(o, own)
	if err != nil {
		return nil, err
	}

	options = slices.Concat(options, files, commands)
	return serializeWith("# Written by elastic-etcd apply, which decides this unit's starts. The unit's own settings take precedence.\n", options)
}

// CanPromote reports whether elastic-etcd can run after the start of the unit. A hook in the unit itself shows that it can.
func (u Unit) CanPromote(o HookOptions) bool { return !o.IsOneshot || !u.Execution.MayLack(o.Binary) }

// hookCommands returns the commands that a unit with these files needs beside its hook.
//
// If the hook's line or script expands one of etcd's variables, it would get the last decision in place of the unit's own
// value, such as an empty ETCD_DISCOVERY. So such a unit forgets the decision when it stops, as at a reboot.
func (u Unit) hookCommands(o HookOptions, own [][]byte) (options []*unit.UnitOption, err error) {
	add := func(name string, words ...string) {
		line, invalid := commandLine(words)
		options = append(options, unit.NewUnitOption("Service", name, line))
		err = errors.Join(err, invalid)
	}

	if u.CanPromote(o) && !slices.ContainsFunc(valuesOf("ExecStartPost", own), promoteLine().MatchString) {
		add("ExecStartPost", promoteCommand(o.Binary, u.Name, o.Flags)...)
	}

	readsDecision := func(command string) bool {
		text := Host{}.withScripts(command, maxScriptDepth)
		return applyWord().MatchString(text) && etcdVariable().MatchString(text)
	}
	if slices.ContainsFunc(preludeIn(own), readsDecision) {
		const forget = `test ! -e "$0" || { rm -f "$0" "$1" && systemctl daemon-reload; }`
		add("ExecStopPost", "-+/bin/sh", "-c", forget, DropInPath(RuntimeDir, u.Name, DropInName), DropInPath(RuntimeDir, u.Name, CommandName))
	}

	return options, err
}

// RestartsOnlyAfterCrash reports whether the unit's own Restart= asks for restarts, but not after a command has exited with
// a failure. Debian's unit of etcd has such a value.
func (u Unit) RestartsOnlyAfterCrash() bool {
	return slices.Contains([]string{"on-abnormal", "on-abort", "on-watchdog"}, lastValue(restartValue(), u.ownTexts()))
}

// renderForHook returns the drop-in HookConfigName.
func (w Wiring) renderForHook() ([]byte, error) {
	files, err := w.environmentFiles()
	if err != nil {
		return nil, err
	}
	isStartLimit := func(o *unit.UnitOption) bool { return o.Name == "StartLimitIntervalSec" } // the unit's own value wins
	return serialize(w.Source, append(slices.DeleteFunc(w.unitSection(), isStartLimit), files...))
}
