package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/adopt"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

type adoptCmd struct {
	*app
	yes bool
}

func adoptCommand(a *app) *cli.Command {
	cmd := &adoptCmd{app: a}
	return a.command(&cli.Command{
		Name:      "adopt",
		Usage:     "let elastic-etcd manage an etcd that is already running on this host",
		UsageText: "elastic-etcd adopt [--yes] [--unit UNIT] [-o text|json] " + help.GlobalOptions,
		Description: `Reads the members and the cluster size from the running cluster, and the certificates from
etcd's settings. It then shows the resulting /etc/elastic-etcd/elastic-etcd.conf. With --yes it
also writes that file and reloads systemd. It restarts nothing and overwrites nothing.

The global options that you pass are saved in the file. If the cluster has authentication
enabled, pass --user and --password-file.

EXAMPLES:
   elastic-etcd adopt
   elastic-etcd adopt --yes --user=root --password-file=/etc/elastic-etcd/password

EXIT STATUS:
    0   the file was shown or written, or an earlier run has already written it
   75   etcd is not running, or its cluster has no quorum
   78   the host already has another configuration, access was denied, or etcd would not start`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "write the configuration, instead of only showing it"},
			a.unitFlagWithUsage("systemd `unit` that runs etcd (default: detected from the running etcd)"),
			a.formatFlag(),
		},
		Action: a.withEnv(a.withTextOrJSON(cmd.run)),
	})
}

func (cmd *adoptCmd) run(ctx context.Context, c *cli.Command, asJSON bool) error {
	given, err := adopt.FlagsToStore(givenFlags(c))
	if err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return exit.Refused(errors.New("adopt needs to read etcd's data and private keys: run it as root"))
	}
	do := cmd.adoptNew
	if conf, _ := conffile.Read(""); conf != nil {
		do = cmd.checkAdopted
	}
	report, err := do(ctx, given)
	if err != nil {
		return err
	}
	if err := report.Write(cmd.stdout, asJSON); err != nil {
		return exit.Unexpected(fmt.Errorf("write the report: %w", err))
	}
	return nil
}

// givenFlags returns the flags that were set on the command line or by a variable, and that can be
// saved in a configuration file.
func givenFlags(c *cli.Command) confwrite.Flags {
	given := confwrite.Flags{}
	for _, f := range slices.Concat(c.Root().Flags, c.Flags) {
		local, canBeLocal := f.(cli.LocalFlag)
		isLocal := canBeLocal && local.IsLocal()
		if f.IsSet() && help.Variable(f) != "" && !isLocal {
			given[f.Names()[0]] = fmt.Sprint(f.Get())
		}
	}
	return given
}

// adoptNew adopts a host that has no configuration yet.
func (cmd *adoptCmd) adoptNew(ctx context.Context, given adopt.Flags) (none adopt.Report, err error) {
	t, err := adopt.RunningUnit(ctx, cmd.common.unit)
	if err != nil {
		return none, err
	}
	defer t.Close()
	t.Etcd.WrapperPassesEnv = cmd.wrapperPassesEnv
	proposal, err := adopt.Propose(ctx, t, given, cmd.options, cmd.env)
	if err != nil {
		return none, err
	}
	change, err := confwrite.ThisHost(t).Prepare(proposal.File)
	if err != nil {
		return none, err
	}
	report := proposal.Report(t.Name, change)
	warnings, err := checkDraft(ctx, proposal.File.Draft(), t)
	report.Warnings = append(report.Warnings, warnings...)
	if err != nil || !cmd.yes {
		return report, err
	}
	report.State = adopt.Written
	return report, change.Install(ctx, func(ctx context.Context) error {
		_, err := checkHost(ctx)
		return err
	})
}

// checkAdopted checks a host that already has a configuration. If an earlier run of adopt was killed after
// it wrote the file but before it reloaded systemd, recheck performs the reload.
func (cmd *adoptCmd) checkAdopted(ctx context.Context, given adopt.Flags) (adopt.Report, error) {
	conf, _ := conffile.Read("") // checkHost reports any error
	report, err := adopt.ReportExisting(conf, given)
	if err != nil {
		return report, err
	}
	t, err := etcdunit.Named(ctx, conf.Unit)
	if err != nil {
		return report, err
	}
	defer t.Close()
	if cmd.yes && !t.Unit.Wired {
		if err := t.Reload(ctx); err != nil {
			return report, err
		}
	}
	report.Warnings, err = checkHost(ctx)
	return report, err
}

// checkHost checks the configuration of this host as check-config does.
func checkHost(ctx context.Context) (warnings []string, err error) {
	conf, err := conffile.Read("")
	if conf == nil {
		return nil, exit.Refused(errors.New("elastic-etcd is disabled on the kernel command line: remove elastic_etcd=no from it"))
	}
	return splitFindings(configFindings(ctx, conf, err))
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
