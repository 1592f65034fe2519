// Package hookunits gives a host with a hook the timers and services that setup would enable. A hook is "elastic-etcd
// apply" in a command that the operator has added to etcd's unit, such as ExecStartPre=. The package writes no file
// in /etc, which may be read-only, so the first start of etcd after each boot installs them again.
//
// A scope says which timers the hook starts: all, only the renewal of the certificates, or none. See decide.go.
package hookunits

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

const wantsDir = generator.RuntimeDir + "/timers.target.wants"

// Installation is the result of Install.
type Installation struct {
	NeedsReload bool

	root            string
	wanted, dropped []string // the timers that the hook starts now, and those that it no longer starts
}

// Install writes what systemd needs for the hook of a configuration: the units, the generator, and its input. u is
// etcd's unit, and binary is the path of elastic-etcd.
func Install(conf *conffile.Config, u generator.Unit, scope hookstate.Scope, binary string) (Installation, error) {
	last, next := hookstate.ReadGeneratorInput(conf.Root), generatorInputFor(conf, u, scope)
	in := Installation{root: conf.Root, wanted: next.Timers}
	in.dropped = filter.Drop(last.Timers, func(timer string) bool { return slices.Contains(next.Timers, timer) })

	hasNewUnits, err := unitcopy.UpdateRuntime(conf.Root, binary)
	if err != nil {
		return in, err
	}

	hasNewGenerator, err := confwrite.LinkRuntimeGenerator(conf.Root, binary)
	if err != nil {
		return in, err
	}

	in.NeedsReload = hasNewUnits || hasNewGenerator || !reflect.DeepEqual(last, next)
	return in, errors.Join(in.writeLinks(), next.Save(conf.Root))
}

// writeLinks does what systemctl enable --runtime and disable --runtime do.
func (in Installation) writeLinks() (err error) {
	for _, timer := range in.dropped {
		err = errors.Join(err, atomicfile.Remove(filepath.Join(in.root, wantsDir, timer)))
	}

	for _, timer := range in.wanted {
		link := filepath.Join(in.root, wantsDir, timer)
		if _, absent := os.Lstat(link); absent != nil { // its age says since when a snapshot is due
			err = errors.Join(err, atomicfile.Symlink(unitcopy.Find(in.root, timer), link))
		}
	}
	return err
}

// Start starts and stops the units, once systemd has reloaded. It waits for none, because they may be ordered after etcd.
func (in Installation) Start(ctx context.Context, t *etcdunit.Target) (err error) {
	enabled := enabledUnits(in.root)
	for _, timer := range in.dropped {
		state, _ := t.Manager.State(ctx, timer) // the request to stop reports a failure
		if !slices.Contains(enabled, timer) && !state.Wanted {
			err = errors.Join(err, t.Manager.Stop(ctx, timer))
		}
	}

	units := in.wanted
	if in.NeedsReload {
		// systemd ignores a Wants= that is added during a start, and has ignored the links to units that /run lacked
		// at the boot.
		isOurs := func(unit string) bool {
			return strings.HasPrefix(unit, "elastic-etcd-") && !slices.Contains(t.Unit.After, unit)
		}
		wasMissing := func(unit string) bool { return filepath.Dir(unitcopy.Find(in.root, unit)) == generator.RuntimeDir }
		units = slices.Concat(units, filter.Keep(t.Unit.Needs, isOurs), filter.Keep(enabled, wasMissing))
	}

	for _, unit := range units {
		err = errors.Join(err, startIfInactive(ctx, t.Manager, unit))
	}
	return err
}

func startIfInactive(ctx context.Context, m etcdunit.Manager, unit string) error {
	state, err := m.State(ctx, unit)
	isUp := state.Active == "active" || state.Active == "activating" || state.Queued
	if err != nil || state.Masked() || isUp {
		return err
	}
	return m.RequestStart(ctx, unit)
}

// enabledUnits returns the units of elastic-etcd that are enabled for each boot.
func enabledUnits(root string) (units []string) {
	links, _ := filepath.Glob(filepath.Join(root, unitcopy.Dir, "*.target.wants/elastic-etcd-*")) // the pattern is valid
	for _, link := range links {
		units = append(units, filepath.Base(link))
	}
	return units
}

// Switch changes which timers the hook of a configuration starts, while etcd runs. It also records the hook's unit as
// the owner, which is the one unit of the host for which the timers work.
func Switch(ctx context.Context, conf *conffile.Config, host confwrite.Host, scope hookstate.Scope) error {
	owner := hookstate.Owner{Unit: conf.Unit, Scope: scope}
	if last := hookstate.ReadOwner(conf.Root); last.Unit == conf.Unit {
		owner.Before, owner.FoundTimerOn = cmp.Or(last.Before, last.Scope), last.FoundTimerOn
	}
	if err := owner.Save(conf.Root); err != nil {
		return err
	}

	in, err := Install(conf, host.Target.Unit, scope, host.Program)
	if err != nil {
		return err
	}
	if err := host.Reload(ctx); err != nil {
		return err
	}
	return in.Start(ctx, host.Target)
}

// Files returns the paths of all that Install and Switch may have written below a root directory.
func Files(root string) []string {
	var files []string
	for _, timer := range hookstate.ReadGeneratorInput(root).Timers {
		files = append(files, filepath.Join(wantsDir, timer))
	}
	fixed := []string{confwrite.RuntimeGenerator, hookstate.GeneratorInputFile, hookstate.OwnerFile}
	return slices.Concat(files, unitcopy.InRuntime(root), fixed)
}
