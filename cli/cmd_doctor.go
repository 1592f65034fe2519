package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/doctor"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
	"github.com/sttts/elastic-etcd/joiner"
)

type doctorCmd struct {
	*app
	since, until string
}

func doctorCommand(a *app) *cli.Command {
	cmd := &doctorCmd{app: a}
	return a.command(&cli.Command{
		Name:      "doctor",
		Usage:     "diagnose past outages and current risks",
		UsageText: "elastic-etcd doctor [--since TIME] [--until TIME] [-o text|json|html] [options] " + help.GlobalOptions,
		Description: `First lists the outages, in which etcd accepted no writes, and Patroni's failovers. Each outage
is shown with its time, duration and cause, and with what to do about it. Then it lists the
problems that caused no outage, planned events, and the current risks. It changes nothing, and
finishes within five seconds.

The history is recorded by elastic-etcd maintain, which elastic-etcd-maintain.timer runs on
every host once a minute. Without a quorum, doctor can read only this host's history.

A TIME is in this host's time zone unless it includes a zone. You can paste a timestamp from
PostgreSQL's log.

EXAMPLES:
   elastic-etcd doctor
   elastic-etcd doctor --since=03:00 --until=04:00
   elastic-etcd doctor --since=7d -o html > week.html

EXIT STATUS:
    0   nothing needs your attention
    4   there was an outage or an incident, or there is a risk that is more serious than advice
   75   there is no quorum, and nothing else to report
   78   the data directory belongs to another cluster, or the cluster denies access`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "since", Destination: &cmd.since, Value: "24h", Usage: "begin the report at this `time`: " + timespec.Examples},
			&cli.StringFlag{Name: "until", Destination: &cmd.until, Usage: "end the report at this `time`; without --since, it covers the 24 hours before; the risks shown are always the current ones"},
			&cli.StringFlag{Name: "o", Destination: &a.common.format, Value: "text", Usage: "`text|json|html`: output format"},
			a.unitFlag(), a.configFlag(),
		},
		Action: a.withReadableConfig(withoutArguments(cmd.run)),
	})
}

func (cmd *doctorCmd) run(ctx context.Context, c *cli.Command) error {
	show, known := map[string]func(io.Writer, doctor.Report) error{"text": doctor.WriteText, "json": doctor.WriteJSON, "html": doctor.WriteHTML}[cmd.common.format]
	if !known {
		return exit.Usagef("-o=%s is not text, json or html", cmd.common.format)
	}
	since, until, err := cmd.period(c.IsSet("since"), time.Now())
	if err != nil {
		return err
	}
	h, t, disconnect, err := cmd.connect(ctx, cmd.asObserver(false))
	if err != nil {
		return err
	}
	defer disconnect()
	ownHost := cmd.describeHost(ctx, c, t)
	proxy := risk.ReadProxy(h.Settings, t)
	if err := cmd.confineHost(h, rightsToReadAll()); err != nil {
		return err
	}
	facts, o, err := doctor.Gather(ctx, h, t)
	if err != nil {
		return exit.Refused(err)
	}
	if ctx.Err() != nil { // after an interruption, the members would wrongly appear to be down
		return exit.NotNow(context.Cause(ctx))
	}
	statusErr := h.Reporter.WithHintsInFile(host.StatusExit(h.Settings.Policy, o, facts.Present.Status, func(joiner.Status) error { return nil }))
	knowsCluster := facts.Present.Status.Voters > 0 || o.Disk.MemberID != 0
	refused := statusErr != nil && exit.Code(statusErr) != joiner.ExitNotNow
	if refused || !knowsCluster {
		return statusErr
	}
	facts.Since, facts.Until, facts.Host = since, until, ownHost
	facts.Present.Proxy = proxy
	report := doctor.New(facts)
	var b bytes.Buffer
	if err := show(&b, report); err != nil {
		return exit.Unexpected(err)
	}
	if _, err := cmd.stdout.Write(b.Bytes()); err != nil {
		return exit.Unexpected(fmt.Errorf("write the report: %w", err))
	}
	switch {
	case !report.NeedsAction():
		return statusErr
	case statusErr == nil:
		return exit.Silently(exit.CodeFindings)
	}
	return exit.With(exit.CodeFindings, whyNoQuorum(report, joiner.WhyNot(h.Settings.Policy, o).Reason, statusErr))
}

// whyNoQuorum returns the error to print after the report if there is no quorum. statusErr is the error
// that elastic-etcd status would return. It is used only if it may add something to the report, for
// example that access was denied. Otherwise the result just points to the report.
func whyNoQuorum(r doctor.Report, reason joiner.Reason, statusErr error) error {
	unreachable := reason == joiner.ClusterNoQuorum || reason == joiner.ClusterUnreachable
	switch {
	case r.QuorumLost:
		return fmt.Errorf("etcd has no quorum: the report says what to do (%s)", reason)
	case r.ExplainsNoQuorum() && unreachable:
		return fmt.Errorf("this host cannot reach a quorum: the report says what to check (%s)", reason)
	}
	return statusErr
}

// period returns the times of --since and --until. The result until is zero if the report extends to
// the present. An empty period is an error, because its report would look like that of a healthy
// cluster.
func (cmd *doctorCmd) period(hasSince bool, now time.Time) (since, until time.Time, err error) {
	if since, err = timespec.Parse(cmd.since, now); err != nil {
		return since, until, exit.Usagef("--since=%q: %v", cmd.since, err)
	}
	if since.After(now) {
		return since, until, exit.Usagef("--since=%s is in the future", cmd.since)
	}
	if cmd.until == "" {
		return since, until, nil
	}
	until, err = timespec.Parse(cmd.until, now)
	switch {
	case err != nil:
		return since, until, exit.Usagef("--until=%q: %v", cmd.until, err)
	case !until.Before(now):
		return since, time.Time{}, nil
	case !hasSince:
		return until.Add(-24 * time.Hour), until, nil
	case !until.After(since):
		const layout = time.DateTime + " MST"
		return since, until, exit.Usagef("--until (%s) is not after --since (%s)", until.In(now.Location()).Format(layout), since.In(now.Location()).Format(layout))
	}
	return since, until, nil
}

// describeHost collects what the report needs in order to explain how to record a history on this
// host.
func (cmd *doctorCmd) describeHost(ctx context.Context, c *cli.Command, t *etcdunit.Target) doctor.Host {
	h := doctor.Host{HistoryDir: cmd.options.HistoryDir, IsRoot: os.Geteuid() == 0, IsConfigured: cmd.hostConfig != nil, MaintainCommand: cmd.maintainLine(c)}
	if h.IsConfigured && t.Manager != nil {
		ctx, cancel := context.WithTimeout(ctx, time.Second/2)
		defer cancel()
		timer, _ := t.Manager.State(ctx, doctor.Timer)
		h.HasTimer, h.TimerRuns = timer.Load == "loaded", timer.Active == "active"
	}
	return h
}

// maintainLine returns a command line for maintain with the flags and variables of this run. It omits
// the discovery flags, which a member does not need and which may be secret.
func (cmd *doctorCmd) maintainLine(c *cli.Command) string {
	line := "elastic-etcd maintain"
	for _, f := range slices.Concat(c.Root().Flags, c.Flags) {
		name := f.Names()[0]
		notFromFile := cmd.hostConfig == nil || slices.Contains(cmd.hostConfig.Overridden, name)
		given := f.IsSet() && notFromFile
		if given && !strings.HasPrefix(name, "discovery") && !slices.Contains([]string{"o", "v", "since", "until"}, name) {
			line += " --" + name + "=" + format.ShellWord(fmt.Sprint(c.Value(name)))
		}
	}
	return line
}
