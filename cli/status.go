package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

type statusCmd struct {
	*app
	watching, canStop bool
}

func statusCommand(a *app) *cli.Command {
	cmd := &statusCmd{app: a}
	return a.command(&cli.Command{
		Name:      "status",
		Usage:     "print the members, their health, and how many may fail",
		UsageText: "elastic-etcd status [-o text|json] [--watch | --can-stop] [--unit UNIT] " + globalOptions,
		Description: `It shows the cluster of the data dir, or else the one that -discovery, another source or
-endpoints lead to. It changes no member, and takes a few seconds at most.

EXAMPLES:
   elastic-etcd status
   elastic-etcd status --watch
   elastic-etcd status --can-stop && systemctl reboot

EXIT CODES:
    0   a voter may fail; with --can-stop: the etcd of this host may stop now
    3   no voter may fail, as in every cluster of one or two; with --can-stop: it may not stop
   75   no quorum
   78   the data dir belongs to another cluster, or the cluster denies access

--can-stop is an answer, not a lock. Where several hosts may reboot, use elastic-etcd hold.`,
		Flags: []cli.Flag{
			a.formatFlag(),
			&cli.BoolFlag{Name: "watch", Destination: &cmd.watching, Usage: "look again and again, and show how a change of the members goes on"},
			a.unitFlag(),
			a.configFlag(),
			&cli.BoolFlag{Name: "can-stop", Destination: &cmd.canStop, Usage: "exit with 0 only if the etcd of this host may stop and leave a healthy quorum"},
		},
		Action: a.reading(cmd.run),
	})
}

// statusFormat prints the status at a time.
type statusFormat func(w io.Writer, s joiner.Status, now time.Time) error

func (cmd *statusCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	show, known := map[string]statusFormat{"text": statusText, "json": statusJSON}[cmd.common.format]
	if !known {
		return exit.Usagef("-o=%s is not text or json", cmd.common.format)
	}
	w, err := cmd.openToLook(ctx, cmd.canStop) // the members that the data knows confirm that answer
	if err != nil {
		return err
	}
	defer w.close()
	needs := rightsToLook(cmd.options, w.s, cmd.env)
	if cmd.watching {
		needs = rightsToWatch()
	}
	if err := cmd.confineHost(w, needs); err != nil {
		return err
	}
	ends := fragile
	if cmd.canStop {
		ends = mayNotStop
	}
	if cmd.watching {
		return cmd.watch(ctx, w, show, ends)
	}
	return cmd.once(ctx, w, show, ends)
}

func (cmd *statusCmd) once(ctx context.Context, w *host, show statusFormat, ends func(joiner.Status) error) error {
	s, o, err := watchStatus(ctx, w.s.policy, w.Observe)
	if err != nil {
		return exit.Refused(err)
	}
	if knownStatus(w.s.policy, o, s).Voters > 0 && !hopeless(w.s.policy, o, s) { // a cluster was found
		if err := cmd.print(s, show); err != nil {
			return exit.Unexpected(err)
		}
	}
	end := statusEnd(w.s.policy, o, s, ends)
	if f := (*exit.Error)(nil); errors.As(end, &f) && f.Err != nil {
		f.Err = errors.New(w.reporter.hint(f.Err.Error()))
	}
	return end
}

func (cmd *statusCmd) print(s joiner.Status, show statusFormat) error {
	var b bytes.Buffer
	if err := show(&b, s, time.Now()); err != nil {
		return fmt.Errorf("print the status: %w", err)
	}
	if _, err := cmd.stdout.Write(b.Bytes()); err != nil {
		return fmt.Errorf("write the status: %w", err)
	}
	return nil
}

// statusEnd returns the exit of the command. ends decides if the cluster of this host
// has a quorum.
func statusEnd(p joiner.Policy, o joiner.Observation, s joiner.Status, ends func(joiner.Status) error) error {
	switch denial, denied := joiner.ShutOut(p, o); {
	case denied:
		return deniedEnd(denial)
	case !s.Quorum:
		why := joiner.WhyNot(p, o)
		return exit.With(why.Exit, errors.New(withHint(why.Text, why.Hint)))
	case s.Data == joiner.OwnForeign:
		return exit.Refused(fmt.Errorf("the data dir belongs to cluster %s, of which no member was found, not to cluster %s", o.Disk.ClusterID, s.Cluster.ID))
	}
	return ends(s)
}

// deniedEnd returns the exit of a command that its cluster denies access.
func deniedEnd(denial joiner.Plan) error {
	return exit.With(denial.Exit, errors.New(withHint(fmt.Sprintf("%s (%s)", denial.Text, denial.Reason), denial.Hint)))
}

// knownStatus returns no status if this host is shut out: the members that it cannot ask would
// count as down.
func knownStatus(p joiner.Policy, o joiner.Observation, s joiner.Status) joiner.Status {
	if _, denied := joiner.ShutOut(p, o); denied {
		return joiner.Status{CertificateEnds: s.CertificateEnds}
	}
	return s
}

// fragile returns the exit of status: an error if no voter may fail.
func fragile(s joiner.Status) error {
	if s.Tolerance < 1 {
		return exit.Silently(exit.CodeFragile)
	}
	return nil
}

// mayNotStop returns the exit of status --can-stop.
func mayNotStop(s joiner.Status) error {
	if may, why := s.CanStop(); !may {
		return exit.With(exit.CodeFragile, fmt.Errorf("this host's etcd may not stop now: %s", why))
	}
	return nil
}

const (
	// watchTime bounds the repeated looks. It is enough to see whether a log moves, or
	// the end of an election.
	watchTime  = 3 * time.Second
	watchPause = 500 * time.Millisecond
)

// watchStatus looks until the status is clear, or watchTime is over.
func watchStatus(ctx context.Context, p joiner.Policy, observe func(context.Context) (joiner.Observation, error)) (s joiner.Status, o joiner.Observation, err error) {
	end := time.Now().Add(watchTime)
	for looks := 1; ; looks++ {
		if o, err = observe(ctx); err != nil {
			return s, o, err
		}
		s, _ = joiner.StatusOf(p, o)
		over := looks > 1 && time.Now().After(end) // one look cannot show whether a log moves
		if s.Clear() || hopeless(p, o, s) || over || !pause.For(ctx, watchPause) {
			return s, o, nil
		}
	}
}

// hopeless reports whether waiting cannot help, as when the cluster denies this host
// access.
func hopeless(p joiner.Policy, o joiner.Observation, s joiner.Status) bool {
	denial, denied := joiner.ShutOut(p, o)
	return denied && denial.Final() || !s.Quorum && joiner.WhyNot(p, o).Exit != joiner.ExitNotNow
}

// watch shows the status until a signal ends it.
func (cmd *statusCmd) watch(ctx context.Context, w *host, show statusFormat, ends func(joiner.Status) error) error {
	p := &w.s.policy
	if p.DeadAfter = joiner.Duration(cmd.options.DeadAfter); p.DeadAfter <= 0 {
		return exit.Usagef("-dead-after=%s must be longer than zero", p.DeadAfter).About("dead-after")
	}
	scr := newScreen(cmd.stdout, cmd.env)
	if _, terminal := terminalOf(cmd.stderr); terminal && cmd.logOptions.Dir == "" {
		w.reporter.log.SetOutput(io.Discard) // the log would be in the middle of the screen
	}
	return watch(ctx, *p, w.Observe, ends, func(s joiner.Status, end error) error {
		if cmd.common.format == "json" {
			return cmd.print(s, show)
		}
		return scr.draw(frameOf(*p, s, end, time.Now()))
	})
}
