// Package checkconfig implements the command check-config, which finds the mistakes in a host's configuration before
// etcd's next start does. The commands setup and adopt run the same checks on the configuration that they write.
//
// A finding is either a warning or a mistake, and only a mistake makes the check fail. A draft is a configuration that
// has not been written yet. A unit is "wired" if it runs "elastic-etcd apply" before each start of etcd. Usually the
// systemd generator of elastic-etcd adds that command. If the operator has added it, it is a hook, and its flags are
// part of the configuration.
package checkconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Checker reads a configuration in the same way as a start of etcd. Package cli fills it in, because it knows the
// flags of all commands.
type Checker struct {
	Names conffile.Names
	// CheckMaintain returns the errors that the command maintain would report for these variables.
	CheckMaintain func(environ.Vars) []error

	// triesStart adds a trial, in which etcd itself is run with the settings: see trialFindings. Only check-config sets
	// it, because setup and adopt stop no member.
	triesStart bool
}

// Run prints the problems of a configuration, and returns an error if one of them is a mistake.
func (c Checker) Run(ctx context.Context, config conffile.Host, out output.Printer) error {
	conf, err := config.Config, config.Err
	if conf == nil {
		return exit.With(joiner.ExitNotConfigured, advice.Errorf("this host has no configuration: "+
			"run `elastic-etcd setup`, "+
			"or write /etc/elastic-etcd/elastic-etcd.conf (there is an example in "+
			"/usr/share/elastic-etcd/elastic-etcd.conf.example); a hook in a script is found only after its first start, "+
			"and a oneshot only if its --unit names etcd's unit"))
	}

	c.triesStart = true
	all := slices.Concat(c.configFindings(ctx, conf, err), maintenanceFindings(conf, c.CheckMaintain), c.firewallFindings(ctx, conf))
	all = slices.Concat(all, skippedStartFindings(ctx, conf), c.bootstrapFindings(ctx, conf))

	if err := out.Result("the findings", report{conf.FindingsJSON(all), conf.Source()}); err != nil {
		return err
	}

	if slices.ContainsFunc(all, conffile.IsMistake) {
		return exit.Silently(joiner.ExitNeedsHuman)
	}

	return nil
}

// readInstalled reads the configuration again, for a command that has just written it.
func readInstalled() (conffile.Host, error) {
	now := conffile.ReadHost("")
	if now.Config == nil {
		return now, exit.Refused(errors.New("elastic-etcd is disabled on the kernel command line: " +
			"remove elastic_etcd=no from it"))
	}
	return now, nil
}

// CheckHost checks the installed configuration, and combines its mistakes into one error.
func (c Checker) CheckHost(ctx context.Context) (warnings []string, err error) {
	now, err := readInstalled()
	if err != nil {
		return nil, err
	}
	return splitFindings(c.configFindings(ctx, now.Config, now.Err))
}

// CheckAfterSetup is like CheckHost, but accepts what may resolve itself. See Provisional and ReplacesEtcd in
// conffile.Config.
func (c Checker) CheckAfterSetup(ctx context.Context, replacesEtcd bool) (warnings []string, err error) {
	now, err := readInstalled()
	if err != nil {
		return nil, err
	}
	now.Config.Provisional, now.Config.ReplacesEtcd = true, replacesEtcd
	return splitFindings(c.configFindings(ctx, now.Config, now.Err))
}

// HostSettings is like Settings, for the installed configuration.
func (c Checker) HostSettings(ctx context.Context) (settings.Settings, error) {
	now, err := readInstalled()
	if err = cmp.Or(err, now.Err); err != nil {
		return settings.Settings{}, err
	}
	return c.Settings(ctx, now.Config)
}

// CheckDraft checks a configuration that has not been written yet. etcd's unit calls elastic-etcd only
// once the configuration exists, so the findings about that missing call are dropped.
func (c Checker) CheckDraft(ctx context.Context, draft *conffile.Config, t *etcdunit.Target) (warnings []string, err error) {
	unwired := t.CheckWiring(draft)
	isUnwired := func(f conffile.Finding) bool { return slices.Contains(unwired, f) }
	return splitFindings(slices.DeleteFunc(c.configFindings(ctx, draft, nil), isUnwired))
}

// WrongLines returns the lines of a configuration on which a start of etcd fails.
func (c Checker) WrongLines(ctx context.Context, conf *conffile.Config) []conffile.Finding {
	return slices.DeleteFunc(c.checkSettings(ctx, conf), func(f conffile.Finding) bool {
		return f.Warning || !strings.Contains(f.Place, ":")
	})
}

// Settings returns the settings that etcd's unit would get from a configuration.
func (c Checker) Settings(ctx context.Context, conf *conffile.Config) (settings.Settings, error) {
	t, err := etcdunit.Configured(ctx, conf)
	if err != nil {
		return settings.Settings{}, err
	}
	defer t.Close()
	return confload.ConfiguredStart(ctx, conf, t)
}

// configFindings returns the problems of a configuration. err is the error from reading it.
func (c Checker) configFindings(ctx context.Context, conf *conffile.Config, err error) []conffile.Finding {
	all := conf.Mistakes(err, c.Names)
	if slices.ContainsFunc(all, conffile.IsMistake) {
		return all
	}
	return append(all, c.checkSettings(ctx, conf)...)
}

// checkSettings reads the configuration as the next start of etcd does, without the environment
// and the flags of this run.
func (c Checker) checkSettings(ctx context.Context, conf *conffile.Config) []conffile.Finding {
	t, err := etcdunit.Configured(ctx, conf)
	if err != nil {
		return []conffile.Finding{{Text: err.Error()}}
	}
	defer t.Close()

	loaded := t.LastOrNext()
	all := slices.Concat(t.CheckWiring(conf), loaded.CheckIgnored(conf), t.CheckDefaultUnit(ctx, conf),
		loaded.CheckSyntax(conf), t.CheckDependents(ctx), generatorFindings(conf, t))
	s, err := confload.ConfiguredStart(ctx, conf, t)
	// This must come after the settings are resolved, because they determine with whose permissions a file is read.
	all = append(all, passwordFindings(conf)...)
	if err == nil {
		all = slices.Concat(all, settingsFindings(s), etcdFindings(ctx, conf, s), loaded.CheckReach(s))
		all = append(all, sandboxFindings(ctx, conf, t.Manager, s)...)
		all = append(all, c.bucketFindings(ctx, conf, s)...)
		var h *host.Host
		if h, err = host.New(s, logging.NewReporter(nil), host.Options{}); err == nil { // reads the TLS files
			h.Close()
		}
	}

	if err != nil {
		all = append(all, conffile.Finding{}.Saying(advice.In(conf.Locate(err))))
	}

	if !slices.ContainsFunc(all, conffile.IsMistake) {
		all = append(all, peerFindings(ctx, s)...)
	}

	if c.triesStart && t.Manager != nil && !slices.ContainsFunc(all, conffile.IsMistake) {
		all = append(all, trialFindings(ctx, t, s)...)
	}

	return all
}

// splitFindings separates the warnings from the mistakes, and combines the mistakes into one error.
func splitFindings(all []conffile.Finding) (warnings []string, err error) {
	var mistakes []string
	for _, f := range all {
		if f.Warning {
			f.Warning = false // the report adds the prefix "warning:" itself
			warnings = append(warnings, f.String())
		} else {
			mistakes = append(mistakes, f.String())
		}
	}

	if len(mistakes) > 0 {
		return nil, exit.Refused(fmt.Errorf("the configuration does not pass check-config: %s", strings.Join(mistakes, "; ")))
	}

	return warnings, nil
}

// firewallFindings warns about ports that are closed, or that will be closed after a reboot. Only
// check-config calls it, because inspecting the firewall takes a second, and a closed port does not
// keep etcd from starting.
func (c Checker) firewallFindings(ctx context.Context, conf *conffile.Config) (all []conffile.Finding) {
	if conf.Root != "" || !firewall.IsReadable() {
		return nil
	}

	s, err := c.Settings(ctx, conf)
	if err != nil { // checkSettings has reported it
		return nil
	}

	for _, f := range ports.InspectFirewall(ctx, s, nil) {
		remedy := conffile.FirewallRemedy{Command: f.CommandLine(), Denials: format.NotNull(f.Denials)}
		all = append(all, conffile.Finding{Warning: true, Firewall: &remedy}.Saying(f.Warning()))
	}

	for _, warning := range ports.HealthCheckWarnings(ctx, s) {
		all = append(all, conffile.Finding{Text: warning, Warning: true})
	}

	return all
}
