package generator

// This file writes the drop-ins for the timers of a host with a hook (see hook.go). At each start, the hook saves its
// settings below /run, and makes sure that the generator is installed. The generator reads them into
// generatorRun.hook. So the timers and their sandboxes come from the same code on each host, and are updated at each
// reload.

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// clusterFlags are the settings of which a configuration needs one to decide a start by itself.
var clusterFlags = []string{
	"secret-file", "hosts", "discovery", "discovery-token", "endpoints", "initial-cluster", "discovery-srv", "discovery-command",
}

// NamesCluster reports whether the configuration says how to reach the cluster. Otherwise it may only add to a hook.
func (c Config) NamesCluster() bool {
	return slices.ContainsFunc(clusterFlags, func(flag string) bool { return c.Vars[environ.OfFlag(flag)] != "" })
}

// UnitOf is like the function UnitOf. On a host without etcd.service, files that name neither a unit nor a cluster add to
// the hook of another unit.
func (h Host) UnitOf(c Config, k Cmdline) (unit string, named bool) {
	unit, named = UnitOf(c, k)
	if named || c.NamesCluster() || k.Configures() {
		return unit, named
	}
	if file, err := h.findUnitFile(unit, nil); file != "" || err != nil {
		return unit, false
	}
	return cmp.Or(h.onlyHookedUnit(), unit), false
}

// onlyHookedUnit returns the unit for which the host's timers work, as a hook has recorded it. Otherwise it returns
// the only unit whose files show a hook, or "".
func (h Host) onlyHookedUnit() string {
	// The first record is in /run. The second is in /var, which may not be mounted yet at boot.
	owner := cmp.Or(hookstate.ReadGeneratorInput(h.Root).Unit, hookstate.ReadOwner(h.Root).Unit)
	if CheckUnit(owner) == nil {
		if file, _ := h.findUnitFile(owner, nil); file != "" {
			return owner
		}
	}

	hooked := slices.DeleteFunc(h.etcdUnits(), func(unit string) bool {
		file, _ := h.findUnitFile(unit, nil) // a masked unit has none
		return file == "" || !h.showsApply(unit, h.unitTexts(unit, file))
	})
	if len(hooked) != 1 {
		return ""
	}
	return hooked[0]
}

// findsHook reports whether a unit with these files runs apply by itself, so that the generator must not add it. A
// direct call is certain. For a script or a oneshot unit it is only a guess, because that may have stopped calling
// apply. So the guess is accepted only if the configuration names no cluster, and therefore could not decide a start by
// itself. The guess needs the words elastic-etcd and apply in the command, in its script, or in a script which that one
// calls directly. A hook that hides them is known only from the wrapper that it has recorded since the boot.
func (r generatorRun) findsHook(texts [][]byte) bool {
	switch {
	case len(r.cmdline.Flags) > 0: // a hook would not get them
		return false
	case hasHook(r.unit, texts):
		return true
	case r.config.NamesCluster():
		return false
	}
	return r.host.showsApply(r.unit, texts) || r.host.stillRuns(r.hook.Wrapper, r.unit, texts)
}

// writeForHookAlone writes the drop-ins of the timers on a host that has no configuration files, and so at most a hook.
// r.hook is empty unless a hook has saved its settings for the timers since the boot.
func (r generatorRun) writeForHookAlone(outputDirs []string) error {
	r.unit = r.hook.Unit
	hasTimers := CheckUnit(r.unit) == nil
	if !hasTimers {
		r.unit, r.host = DefaultUnit, r.host.avoidingRemote()
	}

	file, _ := r.host.findUnitFile(r.unit, outputDirs) // without it, the drop-ins may still have the line
	texts := r.host.unitTexts(r.unit, file)
	switch hasHook := r.findsHook(texts); {
	case !hasTimers && hasHook: // the operator may have enabled them
		return r.writeSandboxDropIns()
	case !hasTimers:
		return nil
	case !hasHook:
		return r.writeTimersOff()
	}

	r.hook = r.host.withEditedPaths(r.hook, texts)
	r.clusterSchedule = r.readClusterSchedule()
	return errors.Join(r.writeServiceDropIns(), r.writePriorityDropIn(file))
}

// writeTimersOff makes the timers of a hook stop themselves at their next run, because its line is gone.
func (r generatorRun) writeTimersOff() error {
	stop := []string{"+/bin/sh", "-c", `systemctl disable --runtime --no-reload "$@"; systemctl stop --no-block "$@"`, "-"}
	line, err := commandLine(append(stop, r.hook.Timers...))
	if err != nil {
		return err
	}

	dropIns := map[string][]*unit.UnitOption{}
	for _, timer := range r.hook.Timers {
		dropIns[strings.TrimSuffix(timer, ".timer")+".service"] = []*unit.UnitOption{
			unit.NewUnitOption("Service", "ExecStart", ""),
			unit.NewUnitOption("Service", "ExecStart", line),
		}
	}
	return r.writeDropInOfEach("10-elastic-etcd-off.conf", dropIns)
}

// unitOptions tell a service of elastic-etcd which unit has the hook, because no configuration file may do that.
func (r generatorRun) unitOptions(s Sandbox) []*unit.UnitOption {
	if r.hook.Unit == "" || s.Unit == oneshotUnit {
		return nil
	}

	variable := environ.OfFlag("unit") + "=" + r.unit
	if dir := r.setting("metrics-dir"); dir != "" && !invalidInUnit(dir) { // one unit has a default, which would win
		return environmentOptions(variable, environ.OfFlag("metrics-dir")+"="+dir)
	}
	return environmentOptions(variable)
}

func environmentOptions(variables ...string) (options []*unit.UnitOption) {
	for _, variable := range variables {
		options = append(options, unit.NewUnitOption("Service", "Environment", `"`+unitEscaper.Replace(variable)+`"`))
	}
	return options
}
