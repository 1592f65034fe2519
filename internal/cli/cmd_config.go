package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/config"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

type configCmd struct {
	*app
	options     rolloutexec.Options
	yes         bool
	credentials string
}

const configExitStatus = `EXIT STATUS:
    0   all hosts have the new settings
    2   a name or a value is not allowed
   75   a host is down or does not respond, another rolling operation is in progress, or the
        command was interrupted; run it again
   78   a value would harm the cluster, a host cannot use it, a member has failed
        and the change was rolled back, or the question was not answered with yes`

func configCommand(a *app) *cli.Command {
	cmd := &configCmd{app: a}
	return &cli.Command{
		Name:      "config",
		Usage:     "change and show the settings of all hosts",
		UsageText: "elastic-etcd config COMMAND [options]",
		Description: `The cluster stores settings for etcd and for backups, and every host uses them, including hosts
that join later. A value in a host's own configuration takes precedence. You can run these
commands on any machine that has the cluster's secret.

EXAMPLE:
   elastic-etcd config set quota-backend-bytes=8GB`,
		Action:   needsCommand,
		Commands: []*cli.Command{configSetCommand(a, cmd), configUnsetCommand(a, cmd), configShowCommand(a, cmd)},
	}
}

func configSetCommand(a *app, cmd *configCmd) *cli.Command {
	credentials := &cli.StringFlag{
		Name:        "bucket-credentials",
		Destination: &cmd.credentials,
		Usage:       "store the keys for the bucket from this `file` in the cluster, encrypted; it has the format of ~/.aws/credentials",
	}
	return help.WithArguments(settingNames("="), &cli.Command{
		Name:      "set",
		Usage:     "change settings on all hosts",
		UsageText: "elastic-etcd config set [--yes] [--dry-run] [options] " + help.GlobalOptions + " NAME=VALUE...",
		Description: `Every host checks the new settings, and tries those of etcd with a separate etcd. The command
then asks, and restarts the members whose values change, one at a time. If one fails, it returns
to its former settings, and so do those before it. After an interruption, run the same command
again. Without a terminal, it needs --yes.

Before it asks, it warns of the risks that doctor would report after the change. It refuses a bucket
while a host with --new or --bootstrap-when-empty in its settings does not name that bucket itself.
You can also write a name like its variable, as in ETCD_QUOTA_BACKEND_BYTES=8GB.

SETTINGS:
` + settingList() + `
EXAMPLES:
   elastic-etcd config set quota-backend-bytes=8GB
   elastic-etcd config set election-timeout=2s heartbeat-interval=200ms

` + configExitStatus,
		Flags:  append([]cli.Flag{credentials}, configChangeFlags(a, cmd)...),
		Action: a.loader.withWholeConfig(a.term.cancelOnHangup(cmd.set)),
	})
}

func configUnsetCommand(a *app, cmd *configCmd) *cli.Command {
	return help.WithArguments(settingNames(""), &cli.Command{
		Name:      "unset",
		Usage:     "remove settings from the cluster",
		UsageText: "elastic-etcd config unset [--yes] [--dry-run] [options] " + help.GlobalOptions + " NAME...",
		Description: `Works like config set. Each host returns to its own value, or to the default. This also removes
a value that a host has inherited from other members, including enable-v2, enable-grpc-gateway
and listen-metrics-urls.

EXAMPLE:
   elastic-etcd config unset log-level

` + configExitStatus,
		Flags:  configChangeFlags(a, cmd),
		Action: a.loader.withWholeConfig(a.term.cancelOnHangup(cmd.unset)),
	})
}

func configShowCommand(a *app, cmd *configCmd) *cli.Command {
	return help.WithArguments(settingNames(""), &cli.Command{
		Name:      "show",
		Aliases:   []string{"get"},
		Usage:     "show each member's values, their source, and what awaits a restart",
		UsageText: "elastic-etcd config show [-o text|json] " + help.GlobalOptions + " [NAME...]",
		Description: `Without names, it shows the settings that the cluster or some host sets. The source of a value is
the cluster, the host's own configuration, the line that setup has written, or the default.
The values of other hosts can be a minute old. config get is another name for this command.

EXAMPLE:
   elastic-etcd config show quota-backend-bytes`,
		Flags:  []cli.Flag{a.flags.format(), a.flags.unit(), a.flags.config()},
		Action: a.loader.withReadableConfig(cmd.show),
	})
}

func configChangeFlags(a *app, cmd *configCmd) []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "do not ask, even if a restart causes an outage in a cluster of one or two voters"},
		&cli.BoolFlag{Name: "dry-run", Destination: &cmd.options.DryRun, Usage: "only print the change and check this host; change nothing"},
		ignorePatroniFlag(&cmd.options.IgnorePatroni), a.flags.format(), a.flags.unit(), a.flags.config(),
	}
}

func settingList() string {
	var b strings.Builder
	for _, s := range clusterconf.Settings {
		fmt.Fprintf(&b, "   %-26s %s\n", s.Name.Flag(), s.Usage)
	}
	return b.String()
}

// settingNames returns the completions of a name, in both spellings.
func settingNames(suffix string) help.Arguments {
	return func() (all []help.Completion) {
		for _, s := range clusterconf.Settings {
			if s.Name != clusterconf.BucketCredentials || suffix == "" {
				all = append(all, help.Completion{Word: string(s.Name) + suffix, Usage: s.Usage}, help.Completion{Word: s.Name.Flag() + suffix, Usage: s.Usage})
			}
		}
		return slices.Compact(all)
	}
}

func (cmd *configCmd) set(ctx context.Context, c *cli.Command) error {
	change, err := config.ParseAssignments(c.Args().Slice())
	switch {
	case err != nil:
		return err
	case len(change) == 0 && cmd.credentials == "":
		return exit.Usagef("config set needs at least one NAME=VALUE, such as quota-backend-bytes=8GB")
	}

	return cmd.change(ctx, "config set", change)
}

func (cmd *configCmd) unset(ctx context.Context, c *cli.Command) error {
	change, err := config.ParseUnset(c.Args().Slice())
	switch {
	case err != nil:
		return err
	case len(change) == 0:
		return exit.Usagef("config unset needs the name of at least one setting, such as log-level")
	}

	return cmd.change(ctx, "config unset", change)
}

// change runs without Landlock, because a dry run checks the next start, which runs the unit's program.
func (cmd *configCmd) change(ctx context.Context, title string, change clusterconf.Change) error {
	h, t, disconnect, err := cmd.connect(ctx)
	if err != nil {
		return err
	}
	defer disconnect()

	if cmd.credentials != "" {
		if h.BucketToken() != nil {
			return exit.Refused(errors.New("the cluster cannot hold keys for a bucket, because its new hosts need theirs to find it through the token"))
		}
		if change[clusterconf.BucketCredentials], err = config.ReadCredentials(cmd.credentials, h.Settings().SigningKeys()); err != nil {
			return err
		}
	}

	cmd.options.Title = title
	var member *clusterconfexec.Member
	if own := cmd.hosts.settingsHandler(h, t); own.SharesSettings() {
		member = &own.Member
	} else {
		name, _ := os.Hostname()
		cmd.options.Outsider = cmp.Or(name, "unknown")
	}

	run := config.Run{
		Host:          h,
		Own:           member,
		Change:        change,
		Options:       cmd.options,
		Consent:       cmd.term.consent(cmd.yes),
		CannotConsent: !cmd.yes && !cmd.term.isInteractive(),

		Gather:            risk.GatherForChange,
		HasAutoCompaction: cmd.in.options.Fleet.Compaction != 0,
	}
	result, failed := run.Do(ctx)
	if result.Command == "" { // the session has not begun
		return failed
	}

	cmd.deed.changes = result.Changed()
	cmd.deed.isNone = len(cmd.deed.changes) == 0
	return cmp.Or(failed, cmd.term.Result("the report", result))
}

func (cmd *configCmd) show(ctx context.Context, c *cli.Command) error {
	names, err := config.ParseNames(c.Args().Slice())
	if err != nil {
		return err
	}

	h, t, disconnect, err := cmd.connect(ctx)
	if err != nil {
		return err
	}
	defer disconnect()

	overview, err := config.Show(ctx, clusterconfexec.Member{Host: h, Unit: t}, names.Names())
	if err != nil {
		return err
	}

	return cmd.term.Result("the settings", overview)
}

// connect acts as a member on a configured host, and otherwise as the operator's machine.
func (cmd *configCmd) connect(ctx context.Context) (*host.Host, *etcdunit.Target, func(), error) {
	role := cmd.resolver.asObserver(false)
	if cmd.loader.hostConfig != nil && os.Geteuid() == 0 {
		role = cmd.resolver.asMember(cmd.in.options.WithoutDeadAfter())
	}

	h, t, disconnect, err := cmd.hosts.connect(ctx, role)
	if err == nil && !h.Settings().CanSign() {
		disconnect()
		err = exit.Usagef("config needs the cluster's secret, with which the settings are signed").
			WithHint(advice.Of("run it as root on a host from elastic-etcd setup, or pass --secret-file; " +
				"to give an adopted cluster a secret, run `elastic-etcd adopt --all` on each host").On(advice.EachHost))
	}
	return h, t, disconnect, err
}
