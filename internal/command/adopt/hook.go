package adopt

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/hookunits"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// isHooked reports whether etcd's unit has a hook, in whatever form.
func isHooked(host conffile.Host, t *etcdunit.Target) bool {
	return t.Unit.HasHook() || host.For(t.Name).Config.HasHook()
}

// addsToHook reports whether the unit has a hook, and the configuration files were not written by adopt. Such files
// only add settings to the hook, so they do not prevent an adoption.
func (c Command) addsToHook(conf *conffile.Config) bool {
	text, _ := boundedfile.Read(c.path(confwrite.Path)) // a host may have only other files
	isSameUnit := c.Unit == "" || c.Unit == conf.Unit
	return conf.HasHook() && isSameUnit && !confwrite.WrittenBy(command, string(text))
}

// adoptHooked adopts a unit that runs apply as a hook. The hook says how to find the cluster, and keeps deciding each start,
// so the configuration gets only the unit's name and what the operator adds. The lines of a file that the operator has
// written stay.
func (c Command) adoptHooked(ctx context.Context, t *etcdunit.Target, given Flags) (Report, error) {
	if !t.Unit.ShowsApply() {
		return Report{}, exit.Refused(fmt.Errorf("the files of %s do not show that it runs its hook, "+
			"so a configuration file would take the place of the hook at the next boot", t.Name)).
			WithHintf("write elastic-etcd apply into an ExecStartPre=, or into a shell script that one runs")
	}

	flags := Flags{"unit": t.Name}
	maps.Copy(flags, given)

	earlier, _ := boundedfile.Read(c.path(confwrite.Path)) // a hook needs no such file
	file := confwrite.File{By: command, Earlier: string(earlier), Variables: flags.Variables()}
	report := Report{Unit: t.Name, File: confwrite.Path}
	if owner := hookstate.ReadOwner(c.root).Unit; owner != "" && owner != t.Name {
		report.Warnings = append(report.Warnings, advice.Of("the timers of a host work for one unit, so with this configuration, "+
			"they no longer renew the certificates of %s, nor save its snapshots", owner))
	}

	return c.install(ctx, t, file, report)
}

// startTimers enables the timers. On a host with a hook, it also records that the hook no longer starts them, so that
// the operator controls them with systemctl (hookstate.Enabled). If the directory of the units is read-only, nothing
// can be enabled, so the hook starts all timers instead (hookstate.All).
func (c Command) startTimers(ctx context.Context, t *etcdunit.Target, draft *conffile.Config, timers []string) error {
	host := c.installer(t)
	scope := hookstate.All
	if !leavesUnitsToHook(draft, host) {
		scope = hookstate.Enabled
		// Also enable the timers that the hook has started so far, or the one for the metrics would stop.
		if draft.HasHook() {
			ofHook := hookstate.ReadGeneratorInput(c.root).Timers
			timers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(timers, ofHook))))
		}
		if err := enableTimers(ctx, t.Manager, timers); err != nil {
			return err
		}
	}

	if !draft.HasHook() {
		return nil
	}
	if err := hookunits.Switch(ctx, draft, host, scope); err != nil {
		return timersOff(err)
	}
	return nil
}

func leavesUnitsToHook(conf *conffile.Config, host confwrite.Host) bool {
	return conf.HasHook() && host.HasReadOnlyUnits()
}
