package generator

// A hook is "elastic-etcd apply" in an ExecStartPre= or ExecCondition= that the operator has written into etcd's unit. It
// takes the place of the generator's drop-in, so it adds by itself what else that drop-in would set.

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

const (
	// HookName is the drop-in that a hook writes for its own unit.
	HookName = "10-elastic-etcd-hook.conf"
	// HookConfigName is the drop-in that the generator writes in place of WiringName for a unit that has a hook. It
	// passes the host's configuration, and runs no command.
	HookConfigName = "10-elastic-etcd-config.conf"
)

// HasWiring reports whether the unit has the drop-in WiringName, from the generator or as a copy.
func (u Unit) HasWiring() bool {
	return slices.ContainsFunc(u.DropIns, func(path string) bool { return filepath.Base(path) == WiringName })
}

// CanBeHooked reports whether a process of the unit would now be a hook: systemd is running the commands that precede the
// start, and the unit is no oneshot.
func (u Unit) CanBeHooked() bool { return (u.Deciding || u.Preparing) && !u.Oneshot }

// LooksLikeEtcd reports whether the unit starts an etcd, judging by its name, its command, or the variable ETCD_NAME.
func (u Unit) LooksLikeEtcd() bool {
	return namedLikeEtcd(u.Name) || runsEtcd(strings.Join(u.Command, " ")) || u.environment("")["ETCD_NAME"] != ""
}

// HasHook reports whether the unit's own files have a hook that the generator recognizes. It does not recognize one that a
// script runs.
func (u Unit) HasHook() bool { return hasHook(u.Name, u.ownTexts()) }

// ownTexts returns the content of the unit's file and drop-ins, without those that elastic-etcd has written to override it.
func (u Unit) ownTexts() [][]byte {
	return readFiles(append([]string{u.File}, slices.DeleteFunc(slices.Clone(u.DropIns), overridesUnit)...))
}

var (
	// applyLine matches a command that runs apply, and whose failure systemd does not ignore.
	applyLine   = lazyregexp.New(`^[+!:]*(/\S*/)?elastic-etcd\s+(\S+\s+)*"?apply"?(\s|$)`)
	promoteLine = lazyregexp.New(`elastic-etcd\s+(\S+\s+)*"?promote"?(\s|$)`)
	unitFlag    = lazyregexp.New(`\s"?--?unit(?:=|"?\s+"?)([^\s"]+)`)
	comment     = lazyregexp.New(`(?m)^\s*[#;].*\n?`)
)

// hasHook reports whether a unit with these files runs apply for itself before each start.
func hasHook(name string, texts [][]byte) bool {
	if slices.Contains(valuesOf("Type", texts), "oneshot") {
		return false
	}

	commands := slices.Concat(valuesOf("ExecCondition", texts), valuesOf("ExecStartPre", texts))
	return slices.ContainsFunc(commands, func(command string) bool {
		return applyLine().MatchString(command) && isForUnit(command, name)
	})
}

// isForUnit reports whether a command has no --unit, or one that names this unit.
func isForUnit(command, name string) bool {
	flag := unitFlag().FindStringSubmatch(command)
	return flag == nil || flag[1] == "%n" || flag[1] == "%N" || CompleteUnit(flag[1]) == name
}

// valuesOf returns the values that these texts assign to a setting. An empty value resets the list, as in systemd.
func valuesOf(setting string, texts [][]byte) (values []string) {
	for _, text := range texts {
		joined := strings.ReplaceAll(comment().ReplaceAllString(string(text), ""), "\\\n", " ")
		for line := range strings.Lines(joined) {
			name, value, _ := strings.Cut(line, "=")
			value = strings.TrimSpace(value)
			switch {
			case strings.TrimSpace(name) != setting:
			case value == "":
				values = nil
			default:
				values = append(values, value)
			}
		}
	}
	return values
}

// HookWiring returns the drop-in HookName. It has those settings of Wiring that the unit does not set itself. binary is the
// path of elastic-etcd, and flags are those of the hook, each as --NAME=VALUE.
//
// It omits the dependencies on the network and on mounts, because systemd does not act on them during a start, and the
// drop-in is gone at the next boot. apply waits for both by itself.
func (u Unit) HookWiring(binary string, flags []string) ([]byte, error) {
	own := u.ownTexts()
	options := []*unit.UnitOption{unit.NewUnitOption("Unit", "Before", HoldUnit)}
	add := func(section, name, value string, synonyms ...string) {
		isSet := func(setting string) bool { return len(valuesOf(setting, own)) > 0 }
		if !slices.ContainsFunc(append(synonyms, name), isSet) {
			options = append(options, unit.NewUnitOption(section, name, value))
		}
	}

	add("Unit", "StartLimitIntervalSec", "0", "StartLimitInterval", "StartLimitBurst")
	add("Service", "NotifyAccess", "all")
	add("Service", "Restart", "on-failure")
	add("Service", "RestartSec", RetryPause.String())
	if u.startTimeoutUSec <= patientTimeoutUSec { // DefaultTimeoutStartSec= may be longer
		add("Service", "TimeoutStartSec", patientTimeout, "TimeoutSec")
	}

	if !slices.ContainsFunc(valuesOf("ExecStartPost", own), promoteLine().MatchString) {
		line, err := commandLine(promoteCommand(binary, u.Name, flags))
		if err != nil {
			return nil, err
		}
		options = append(options, unit.NewUnitOption("Service", "ExecStartPost", line))
	}

	return serializeWith("# Written by elastic-etcd apply, which runs in this unit. The unit's own settings take precedence.\n", options)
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
