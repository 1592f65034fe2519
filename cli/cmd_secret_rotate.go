package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/command/secretrotate"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

const rotateTitle = "secret rotate"

type rotateCmd struct {
	*app
	clientsHave                string
	dryRun, yes, ignorePatroni bool
}

func secretRotateCommand(a *app) *cli.Command {
	cmd := &rotateCmd{app: a}
	return a.command(&cli.Command{
		Name:      "rotate",
		Usage:     "switch all hosts from the old secret to a new one",
		UsageText: "elastic-etcd secret rotate [--clients-have WHAT] [--dry-run] [options] " + help.GlobalOptions,
		Description: `First append a new secret to the secret file on every host. Then run this command on any one
member. It works in three steps. First, it restarts the members one at a time, so that they
trust both secrets. Second, it makes them sign with the new secret. Third, it removes the old
secret from the files, and restarts the members again.

Before the second and the third step, it pauses and prints which files the applications need. On
a terminal, it asks whether they have them. Otherwise it exits, and you confirm by running it
again with --clients-have. After any interruption, run the same command again to continue.

EXAMPLES:
   elastic-etcd secret rotate
   elastic-etcd secret rotate --clients-have=both-cas

EXIT STATUS:
    0   the rotation is complete
   75   a member is down, a host does not respond, or the command was interrupted
   78   the applications need new files, a host cannot perform a step, or no rotation has begun`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "clients-have", Destination: &cmd.clientsHave, Usage: "confirm the next step by stating `what` every application now has: both-cas or new-certificates"},
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "accept the outage that a restart causes in a cluster of one or two voters; this does not replace --clients-have"},
			ignorePatroniFlag(&cmd.ignorePatroni),
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "only print the remaining steps, and change nothing"},
			a.formatFlag(), a.unitFlag(), a.configFlag(),
		},
		Action: a.withWholeConfig(a.cancelOnHangup(withoutArguments(cmd.run))),
	})
}

func (cmd *rotateCmd) run(ctx context.Context, _ *cli.Command) error {
	switch rotation.Confirmation(cmd.clientsHave) {
	case "", rotation.BothCAs, rotation.NewCertificates:
	default:
		return exit.Usagef("--clients-have=%q is not %s or %s", cmd.clientsHave, rotation.BothCAs, rotation.NewCertificates)
	}
	if cmd.options.Fleet.SecretFile == "" {
		return exit.Refused(errors.New("this host has no secret to rotate: run this as root on a member of a cluster that has one"))
	}
	return cmd.withOwnMember(ctx, cmd.options.WithoutDeadAfter(), func(h *host.Host, t *etcdunit.Target) error { return cmd.rotate(ctx, h, t) })
}

func (cmd *rotateCmd) rotate(ctx context.Context, h *host.Host, t *etcdunit.Target) (err error) {
	cluster := &secretrotate.Cluster{Host: h, File: cmd.options.Fleet.SecretFile}
	cluster.Result = rolloutexec.Result{Command: rotateTitle, DryRun: cmd.dryRun, Orders: []rolloutexec.Outcome{}}
	cluster.Begin = func(ctx context.Context, first rollout.Task) (*rolloutexec.Session, error) {
		s, err := rolloutexec.Begin(ctx, h, rolloutexec.Options{Title: rotateTitle, DryRun: cmd.dryRun, Yes: cmd.yes, IgnorePatroni: cmd.ignorePatroni, OwnHandler: cmd.rolloutHandlers(h, t)[first.Verb]})
		if err == nil {
			restart.WarnOfAllDependents(ctx, h, t, s.Status())
		}
		return s, err
	}
	w := secretrotate.Rotator{World: cluster, File: cluster.File, Command: cmd.commandToContinue(), DryRun: cmd.dryRun, Confirmed: rotation.Confirmation(cmd.clientsHave)}
	w.Announce = func(title string) { h.Reporter.Log.Info(title) }
	if w.Applications, err = cluster.Applications(ctx); err != nil {
		return err
	}
	if cmd.common.format != "json" && cmd.isOnTerminal() {
		w.Ask = func(ctx context.Context, q secretrotate.Question) bool {
			// The user may take hours to answer. Finish the rolling operation first, so that the hosts
			// can do their maintenance and take part in other rolling operations in the meantime.
			cluster.End(ctx, nil)
			return cmd.askYesNo(ctx, q.String()+"Does every application have these files? [y/N] ")
		}
	}
	result, failed := w.Run(ctx)
	if result.Finished && !cmd.dryRun {
		cluster.RecordDropped(ctx)
	}
	if err := cmd.write(cluster.End(ctx, failed), result); err != nil {
		return cmp.Or[error](failed, exit.Unexpected(fmt.Errorf("write the report: %w", err)))
	}
	return failed
}

// commandToContinue returns the command line that continues the rotation, with the confirmation
// flags of this run.
func (cmd *rotateCmd) commandToContinue() string {
	line := "elastic-etcd " + rotateTitle
	if cmd.yes {
		line += " --yes"
	}
	if cmd.ignorePatroni {
		line += " --ignore-patroni"
	}
	return line
}

func (cmd *rotateCmd) write(rollouts rolloutexec.Result, result secretrotate.Result) error {
	if cmd.common.format == "json" {
		return format.WriteJSON(cmd.stdout, struct {
			rolloutexec.Result
			Rotation secretrotate.Result `json:"rotation"`
		}{rollouts, result})
	}
	if err := rollouts.Write(cmd.stdout, false); err != nil {
		return err
	}
	_, err := io.WriteString(cmd.stdout, result.Text(cmd.dryRun))
	return err
}

// isOnTerminal reports whether somebody can see a question, and answer it.
func (a *app) isOnTerminal() bool {
	isTerminal := func(f *os.File) bool {
		_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
		return err == nil
	}
	stderr, isFile := a.stderr.(*os.File)
	return isFile && isTerminal(stderr) && isTerminal(os.Stdin)
}

// askYesNo asks a yes-or-no question on the terminal. A signal, or any answer other than yes, means
// no.
func (a *app) askYesNo(ctx context.Context, question string) bool {
	fmt.Fprint(a.stderr, question)
	line, _ := exit.RunInterruptibly(ctx, func() (string, error) { return bufio.NewReader(os.Stdin).ReadString('\n') })
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
}
