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

	"github.com/sttts/elastic-etcd/internal/doctor"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/help"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/risk"
	"github.com/sttts/elastic-etcd/internal/target"
	"github.com/sttts/elastic-etcd/internal/timespec"
	"github.com/sttts/elastic-etcd/joiner"
)

type doctorCmd struct {
	*app
	since string
}

func doctorCommand(a *app) *cli.Command {
	cmd := &doctorCmd{app: a}
	return a.command(&cli.Command{
		Name:      "doctor",
		Usage:     "print what has disturbed the cluster, why, and what may do so next",
		UsageText: "elastic-etcd doctor [--since TIME] [-o text|json|html] [options] " + help.GlobalOptions,
		Description: `It prints the incidents of the whole cluster, each with its time, member, cause, evidence and
remedy. Then it prints the present risks, the most urgent first. It changes nothing, and
answers within five seconds.

The memory comes from elastic-etcd maintain, which elastic-etcd-maintain.timer runs on each host
every minute. Without a quorum, doctor shows what this host remembers.

EXAMPLES:
   elastic-etcd doctor
   elastic-etcd doctor --since=168h -o html > week.html

EXIT CODES:
    0   there is nothing to do
    4   there was an incident, or there is a risk that is more than advice
   75   no quorum, and nothing else to show
   78   the data dir belongs to another cluster, or the cluster denies access`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "since", Destination: &cmd.since, Value: "24h", Usage: "only incidents since this `time`: 2h, 2006-01-02 or \"2006-01-02 15:04\""},
			&cli.StringFlag{Name: "o", Destination: &a.common.format, Value: "text", Usage: "`text|json|html`: output format"},
			a.unitFlag(), a.configFlag(),
		},
		Action: a.withReadableConfig(cmd.run),
	})
}

func (cmd *doctorCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	show, known := map[string]func(io.Writer, doctor.Report) error{"text": doctor.WriteText, "json": doctor.WriteJSON, "html": doctor.WriteHTML}[cmd.common.format]
	if !known {
		return exit.Usagef("-o=%s is not text, json or html", cmd.common.format)
	}
	since, err := timespec.Parse(cmd.since, time.Now())
	if err != nil {
		return exit.Usagef("--since=%q: %v", cmd.since, err)
	}
	if since.After(time.Now()) { // a typing error would look like good health
		return exit.Usagef("--since=%s is in the future", cmd.since)
	}
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.Close()
	h, err := cmd.openObserver(ctx, t, false)
	if err != nil {
		return err
	}
	defer h.Close()
	ownHost := cmd.describeHost(ctx, c, t)
	proxy := risk.ReadProxy(h.Settings, t)
	if err := cmd.confineHost(h, rightsToWatch()); err != nil {
		return err
	}
	facts, o, err := doctor.Gather(ctx, h, t)
	if err != nil {
		return exit.Refused(err)
	}
	if ctx.Err() != nil { // then the members only seem to be down
		return exit.NotNow(context.Cause(ctx))
	}
	end := withHintsInFile(h, host.StatusExit(h.Settings.Policy, o, facts.Present.Status, func(joiner.Status) error { return nil }))
	knowsCluster := facts.Present.Status.Voters > 0 || o.Disk.MemberID != 0
	if refused := end != nil && exit.Code(end) != joiner.ExitNotNow; refused || !knowsCluster {
		return end
	}
	facts.Since, facts.Host = since, ownHost
	facts.Present.Proxy = proxy
	report := doctor.New(facts)
	var b bytes.Buffer
	if err := show(&b, report); err != nil {
		return exit.Unexpected(err)
	}
	if _, err := cmd.stdout.Write(b.Bytes()); err != nil {
		return exit.Unexpected(fmt.Errorf("write the report: %w", err))
	}
	if report.NeedsAction() {
		if end != nil { // it says why there is no quorum
			return exit.With(exit.CodeFindings, end)
		}
		return exit.Silently(exit.CodeFindings)
	}
	return end
}

// describeHost finds out how this host would get a memory.
func (cmd *doctorCmd) describeHost(ctx context.Context, c *cli.Command, t *target.Target) doctor.Host {
	h := doctor.Host{HistoryDir: cmd.options.HistoryDir, Root: os.Geteuid() == 0, Configured: cmd.host != nil, Maintain: cmd.maintainLine(c)}
	if h.Configured && t.Manager != nil {
		ctx, cancel := context.WithTimeout(ctx, time.Second/2)
		defer cancel()
		timer, _ := t.Manager.State(ctx, doctor.Timer)
		h.Timer, h.TimerRuns = timer.Load == "loaded", timer.Active == "active"
	}
	return h
}

// maintainLine returns the command maintain with the flags and variables of this one. It leaves out those of the
// discovery, which a member does not need, and which may be secret.
func (cmd *doctorCmd) maintainLine(c *cli.Command) string {
	line := "elastic-etcd maintain"
	for _, f := range slices.Concat(c.Root().Flags, c.Flags) {
		name := f.Names()[0]
		given := f.IsSet() && (cmd.host == nil || slices.Contains(cmd.host.Overridden, name))
		if given && !strings.HasPrefix(name, "discovery") && !slices.Contains([]string{"o", "v", "since"}, name) {
			line += " --" + name + "=" + format.ShellWord(fmt.Sprint(c.Value(name)))
		}
	}
	return line
}
