package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/recover"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// findingEtcd wraps a command that only reads. If neither the command line nor a configuration says which etcd the
// command is about, it looks for one on this host, and reports on that.
func (a *app) findingEtcd(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		asksOneQuestion := c.Bool("can-stop") || c.Bool("watch") || c.IsSet("observation")
		if !a.namesNoEtcd() || asksOneQuestion {
			return a.withFirstAid(action)(ctx, c)
		}

		units, err := firstaid.FindUnits(ctx)
		if len(units) > 1 {
			err = exit.Usagef("several units of this host start an etcd").WithHint(a.lineWithUnit(units...))
		}
		if len(units) == 1 {
			a.readUnadopted(ctx, c, units[0])
		}

		if err != nil && (c.Name == "plan" || !firstaid.AnswersOnLocalhost(ctx)) {
			return err
		}
		if err != nil { // the report is about the etcd that answers, whatever runs it
			defer a.reportAnyFailure(err)
		}
		return action(ctx, c)
	}
}

func (a *app) reportAnyFailure(err error) {
	if failed, isClassified := errors.AsType[*exit.Error](err); isClassified {
		a.reportFailure(failed)
	} else if err != nil {
		a.reportFailure(exit.Unexpected(err))
	}
}

// withFirstAid wraps a command that can work on an unadopted host, if --unit names its etcd. The command never chooses
// the unit, but its error names the one that it has found.
func (a *app) withFirstAid(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		var units []string
		switch {
		case a.in.unit != "" && a.hasNoConfig():
			a.readUnadopted(ctx, c, a.in.unit)
		case a.namesNoEtcd():
			units, _ = firstaid.FindUnits(ctx) // now, because the command's sandbox hides the units
		}

		err := action(ctx, c)
		lacksSettings := exit.Code(err) == joiner.ExitNotConfigured || errors.Is(err, settings.ErrNoName) ||
			errors.Is(err, recover.ErrNoDataDir)
		if !lacksSettings || len(units) == 0 {
			return err
		}
		return exit.With(exit.Code(err), errors.New("this host has no configuration, and no unit is named")).
			WithHint(a.lineWithUnit(units...))
	}
}

func (a *app) hasNoConfig() bool {
	if a.in.config == "no" || a.in.hostRoot != "" || a.loader.ignoresConfig || a.loader.hostConfig != nil {
		return false
	}
	host := a.loader.host()
	return host.Config == nil && !host.Sources.Kernel.Off
}

// namesNoEtcd reports whether neither the command line nor the host says which etcd a command is about.
func (a *app) namesNoEtcd() bool {
	o := a.in.options
	ownEtcd := cmp.Or(a.in.unit, o.Name, o.DataDir, o.EtcdFile, a.in.env.Get("ETCD_CONFIG_FILE"))
	return ownEtcd == "" && !o.Given.Source && !o.Given.PeerURLs && !o.Fleet.Given() && a.hasNoConfig()
}

// lineWithUnit repeats the command line for each unit.
func (a *app) lineWithUnit(units ...string) advice.Advice {
	var lines []advice.Advice
	for _, unit := range units {
		line := slices.Concat(a.in.args[:1], withoutPassword(a.in.args[1:]), []string{"--unit=" + unit})
		lines = append(lines, advice.Of("for the etcd of %s, run: `%s`", unit, advice.Args(line...)))
	}
	return advice.Join("; ", lines...)
}

// readUnadopted makes the command work on the unit's etcd, if that has never been adopted.
func (a *app) readUnadopted(ctx context.Context, c *cli.Command, unit string) {
	t, err := etcdunit.Named(ctx, unit)
	if err != nil { // the command reports that
		return
	}
	defer t.Close()

	if a.unadopted = firstaid.Read(ctx, t, a.in.options); a.unadopted == nil {
		return
	}

	a.in.unit, a.in.options = unit, a.unadopted.Options
	a.term.invocation = invocationOf(unit, givenFlags(c))
	a.unadopted.Invocation = a.term.invocation
}

// accessFlags say how to reach the members, so the next command needs them too.
var accessFlags = []string{"endpoints", "cacert", "cert", "key", "user", "password-file", "data-dir", "wal-dir"}

func invocationOf(unit string, given confwrite.Flags) advice.Invocation {
	i := advice.Invocation{Flags: []string{"--unit=" + unit}, TakesFlags: map[string]bool{}}
	for _, flag := range accessFlags {
		if value := given[flag]; value != "" {
			i.Flags = append(i.Flags, withoutPassword([]string{"--" + flag + "=" + format.OneLineList(value)})...)
		}
	}

	var add func(commands []*cli.Command, path string)
	add = func(commands []*cli.Command, path string) {
		for _, c := range commands {
			name := strings.TrimSpace(path + " " + c.Name)
			i.TakesFlags[name] = slices.Contains(help.FlagNames(c.Flags), "unit")
			add(c.Commands, name)
		}
	}
	add(blankApp().root().Commands, "")
	return i
}

// configureUnadopted prepares the configuration with which the next start finishes a recovery or a repair, and gives
// the command the options from it. It writes nothing. It returns nil on an adopted host, and Install and Repair can be
// called on that nil Config. The caller must call release, even after an error.
func (a *app) configureUnadopted(ctx context.Context, c *cli.Command) (_ *firstaid.Config, release func(), _ error) {
	if a.unadopted == nil {
		return nil, func() {}, nil
	}

	h, t, disconnect, err := a.hosts.connect(ctx, a.resolver.asNextStart(patient, diagnosing, func(s *settings.Settings) {
		s.Etcd = etcdbin.Source{Given: true} // the version of etcd does not matter yet
	}))
	if err != nil {
		return nil, func() {}, err
	}

	h.OmitUnreachedWarning() // the command observes again
	p := h.Settings().Policy
	status, seen, err := host.AwaitStatus(ctx, p, h.Observe)
	if err != nil {
		return nil, disconnect, err
	}

	facts := firstaid.Facts{Policy: p, Status: status, Seen: seen, Now: time.Now()}
	config, err := a.unadopted.Configure(ctx, t, facts, givenFlags(c), configChecker())
	if err == nil {
		a.in.options = config.Options
	}
	return config, disconnect, err
}
