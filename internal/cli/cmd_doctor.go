package cli

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/doctor"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
)

type doctorCmd struct {
	*app
	since, until string
}

func doctorCommand(a *app) *cli.Command {
	cmd := &doctorCmd{app: a}
	return &cli.Command{
		Name:      "doctor",
		Usage:     "diagnose past outages and current risks",
		UsageText: "elastic-etcd doctor [--since TIME] [--until TIME] [-o text|json|html] [options] " + help.GlobalOptions,
		Description: `First lists the outages, in which etcd accepted no writes, and Patroni's failovers. Each outage
is shown with its time, duration and cause, and with what to do about it. Then it lists the
problems that caused no outage, planned events, and the current risks. It changes nothing, and
finishes within five seconds, or eight if the members are slow.

The history is recorded by elastic-etcd maintain, which elastic-etcd-maintain.timer runs on
every host once a minute. Without a quorum, doctor can read only this host's history.

On a host that was never adopted, doctor finds etcd's unit, reads its journal, and prints the
steps that bring the member or the cluster back.

A TIME is in this host's time zone unless it includes a zone. You can paste a timestamp from
PostgreSQL's log.

EXAMPLES:
   elastic-etcd doctor
   elastic-etcd doctor --since=03:00 --until=04:00
   elastic-etcd doctor --since=7d -o html > week.html

EXIT STATUS:
    0   nothing needs your attention
    3   there was an outage or an incident, which is over
    4   something is wrong now, or there is a risk that is more serious than advice
    6   this host has no configuration and no etcd, and no flag names the data or the cluster
   75   there is no quorum, and nothing else to report
   78   the data directory belongs to another cluster, or the cluster denies access`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "since", Destination: &cmd.since, Value: "24h", Usage: "begin the report at this `time`: " + timespec.Examples},
			&cli.StringFlag{Name: "until", Destination: &cmd.until,
				Usage: "end the report at this `time`; without --since, it covers the 24 hours before; " +
					"the risks shown are always the current ones"},
			a.flags.format(output.HTML), a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withReadableConfig(withoutArguments(a.findingEtcd(cmd.run))),
	}
}

func (cmd *doctorCmd) run(ctx context.Context, c *cli.Command) error {
	since, until, err := doctor.ParsePeriod(cmd.since, cmd.until, c.IsSet("since"), time.Now())
	if err != nil {
		return err
	}

	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asObserver(false).with(patient, diagnosing, fromElsewhere))
	if err != nil {
		return cmd.explainByJob(err)
	}
	defer disconnect()

	run := doctor.Command{Since: since, Until: until, Host: cmd.describeHost(ctx, c, t), Own: cmd.readHost(ctx, h, t), Printer: cmd.term.Printer}
	if err := cmd.sandbox.confineHost(h, rightsToReadAll()); err != nil {
		return err
	}

	cmd.term.announce("checking the members and their history")
	showWarnings := logging.Postpone(h.Log())
	defer showWarnings()
	return run.Run(ctx, h, t)
}

// describeHost collects what the report needs in order to explain how to record a history on this
// host.
func (cmd *doctorCmd) describeHost(ctx context.Context, c *cli.Command, t *etcdunit.Target) doctor.Host {
	h := doctor.Host{HistoryDir: cmd.in.options.HistoryDir, IsRoot: os.Geteuid() == 0, IsConfigured: cmd.loader.hostConfig != nil}
	h.MaintainCommand = cmd.maintainLine(c)
	if h.IsConfigured && t.Manager != nil {
		ctx, cancel := context.WithTimeout(ctx, time.Second/2)
		defer cancel()
		timer, _ := t.Manager.State(ctx, doctor.Timer)
		h.HasTimer = timer.Load == "loaded"
		h.TimerRuns = timer.Active == "active"
	}
	return h
}

// maintainLine returns a command line for maintain with the flags and variables of this run. It omits
// the discovery flags, which a member does not need and which may be secret.
func (cmd *doctorCmd) maintainLine(c *cli.Command) string {
	var line strings.Builder
	line.WriteString("elastic-etcd maintain")
	for _, f := range slices.Concat(c.Root().Flags, c.Flags) {
		name := f.Names()[0]
		notFromFile := cmd.loader.hostConfig == nil || slices.Contains(cmd.loader.hostConfig.Overridden, name)
		given := f.IsSet() && notFromFile
		if given && !strings.HasPrefix(name, "discovery") && !slices.Contains([]string{"o", "v", "since", "until"}, name) {
			line.WriteString(" --" + name + "=" + format.ShellWord(fmt.Sprint(c.Value(name))))
		}
	}
	return line.String()
}
