package detach

// detach cannot edit a hook, which is a line in the operator's own unit. So it first takes back what adopt has added to such a
// host. Once the operator has removed the line, it copies the settings of the last start, as on any other host.

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/hookunits"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// hookedUnit returns the unit that still has its hook, or "".
func (c Command) hookedUnit() string {
	if conf := c.Config.For(c.Unit).Config; conf.HasHook() {
		return conf.Unit
	}
	return ""
}

// formerlyHookedUnit returns the unit of a host without a configuration, if the operator has removed its hook, or "".
func (c Command) formerlyHookedUnit(config generator.Config) string {
	units := filter.Keep(hookstate.HookedUnits(c.root), func(unit string) bool { return c.Unit == "" || unit == c.Unit })
	if config.Configured() || len(units) != 1 {
		return ""
	}

	if _, err := os.Lstat(c.root + hookDropIn(units[0])); err != nil { // the hook has not run since the boot
		return ""
	}
	return units[0]
}

func hookDropIn(unit string) string {
	return generator.DropInPath(generator.RuntimeDir, unit, generator.HookName)
}

// planBesideHook undoes adopt, and refuses if the hook may need the configuration.
func (c Command) planBesideHook(config generator.Config, choices *statedir.DetachChoices) error {
	text, _ := boundedfile.Read(c.root + confwrite.Path) // a hook needs no such file
	onlyAddsTimers := confwrite.WrittenBy("adopt", string(text)) && config.Vars[environ.OfFlag("endpoints")] == ""
	if !onlyAddsTimers || c.New {
		return exit.Refused(errors.New(choices.Unit + " runs elastic-etcd apply in a line of its own, which detach does not edit")).
			WithHint(removeHook(choices.Unit, c.New))
	}

	choices.KeepsHook, choices.HadAllTimers = true, hookstate.ReadOwner(c.root).Before == hookstate.All
	choices.Leftovers = slices.Concat(c.madeLink(), hookunits.Files(c.root), c.metricsFiles())
	return nil
}

// restartHookTimers starts those that the hook had before adopt, or the certificates would expire.
func (c Command) restartHookTimers(ctx context.Context, choices statedir.DetachChoices) error {
	if err := c.systemd.Reload(ctx); err != nil {
		return err
	}

	conf := conffile.ReadHost(c.root).For(choices.Unit).Config
	if !conf.HasHook() || conf.Variables().Get(environ.OfFlag("secret-file")) == "" {
		return nil
	}

	scope := hookunits.ScopeOf(hookunits.Facts{HasSecret: true, HasStarted: !choices.HadAllTimers})
	t, err := etcdunit.Named(ctx, choices.Unit)
	if err != nil {
		return err
	}
	defer t.Close()

	host := confwrite.Host{Root: c.root, Target: t, Program: confwrite.ThisProgram(), Reload: t.Reload}
	return hookunits.Switch(ctx, conf.WithScope(scope), host, scope)
}

func removeHook(unit string, isFresh bool) advice.Advice {
	if isFresh {
		return advice.Of("to let the hook bootstrap a new cluster, follow the advice of `elastic-etcd status`")
	}
	return advice.Of("to run etcd without elastic-etcd, remove that line from %s or from its script, or stop requiring its oneshot unit. "+
		"Do so while etcd runs, and then run `systemctl daemon-reload && elastic-etcd detach --yes`", unit)
}
