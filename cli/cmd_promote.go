package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/ops/upgrade"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

type promoteCmd struct {
	*app
	noBlock, retry bool
}

func promoteCommand(a *app) *cli.Command {
	cmd := &promoteCmd{app: a}
	return a.command(&cli.Command{
		Name:      "promote",
		Usage:     "promote this host's learner to a voter once it has caught up",
		UsageText: "elastic-etcd promote [-o text|json] [--retry] [--unit UNIT [--no-block]] " + help.GlobalOptions,
		Description: `Run this while etcd is running. It waits until the learner has caught up, removes the dead
member that the learner replaces, and promotes the learner. After that, other hosts can change
the membership again. It is safe to interrupt the command and run it again. If the member is
already a voter, there is nothing to promote. On a host that has bootstrapped a cluster with a
secret, promote then enables authentication.

With --no-block, it starts the unit elastic-etcd-promote-UNIT, which runs promote --retry, and
exits with status 0. Use this in ExecStartPost=-+, so that neither a failure nor the transfer of
a large snapshot affects the start of etcd.

EXAMPLE, in etcd's unit:
   ExecStartPost=-+/usr/bin/elastic-etcd promote --no-block --unit=etcd.service`,
		Flags: []cli.Flag{
			a.formatFlag(),
			a.unitFlag(),
			a.configFlag(),
			&cli.BoolFlag{Name: "no-block", Destination: &cmd.noBlock, Usage: "continue in the background, in a separate unit"},
			&cli.BoolFlag{Name: "retry", Destination: &cmd.retry, Usage: "after --timeout, retry every 5 s until the promotion succeeds or is refused"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			a.ignoresConfig = cmd.noBlock // --no-block runs in etcd's unit, which passes the configuration as variables
			return a.withWholeConfig(withoutArguments(cmd.run))(ctx, c)
		},
	})
}

func (cmd *promoteCmd) run(ctx context.Context, _ *cli.Command) error {
	if !cmd.noBlock {
		return cmd.promoteWithRetry(ctx)
	}
	if flag := flagWithPassword(cmd.args); flag != "" {
		return exit.Usagef("--no-block starts a unit with this command line, which every user can read: move the password in %s to a file (--password-file), or to a variable in an EnvironmentFile= of the unit", flag)
	}
	if cmd.common.unit == "" {
		return exit.Usagef("--no-block needs the unit that runs etcd: pass --unit=UNIT")
	}
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.Close()
	return cmd.startTransientUnit(ctx, t)
}

// promoteWithRetry repeats the promotion if --retry is given. systemd cannot do the retrying, because
// in systemd 239 a transient unit cannot distinguish a temporary failure from a final one.
func (cmd *promoteCmd) promoteWithRetry(ctx context.Context) error {
	for {
		err := cmd.withOwnMember(ctx, cmd.options, func(h *host.Host, t *etcdunit.Target) error { return cmd.promote(ctx, h, t) })
		if !cmd.retry || !exit.Retryable(err) {
			return err
		}
		if failure, ok := errors.AsType[*exit.Error](err); ok {
			cmd.reportFailure(failure)
		}
		sleep.For(ctx, generator.RetryPause)
		if ctx.Err() == nil {
			continue
		}
		if generator.Stopping() { // any other exit code would mark the unit as failed
			return nil
		}
		return exit.Silently(joiner.ExitNotNow)
	}
}

// promote does the work that follows a start of etcd. It promotes a learner, and enables
// authentication in a newly bootstrapped cluster.
func (cmd *promoteCmd) promote(ctx context.Context, h *host.Host, t *etcdunit.Target) error {
	if err := cmd.confineHost(h, rightsToMaintain(h.Settings)); err != nil {
		return err
	}
	cmd.restrict = nil // do not sandbox again on a retry: the kernel stacks at most 16 Landlock rulesets
	plan, err := h.RunAsMember(ctx, t, joiner.RunPromotion)
	if err == nil && plan.Exit == joiner.ExitDone {
		if _, err := tokenstate.WriteHeartbeat(ctx, h.BucketToken(), h.Last, false); err != nil {
			h.Reporter.Log.Warnf("the bucket does not show yet that this member is running: %v", err)
		}
		ports.WarnOfOpenPorts(ctx, h.Reporter.Log, h.Settings, h.Last)
		restart.RefreshHostInfo(ctx, h, t)
		upgrade.PublishIfReady(ctx, h)
		err = admin.Of(h).AwaitAuth(ctx)
		if lost := h.Serving().Recheck(ctx); lost != nil { // etcd may have stopped serving a URL or an API, and the command that restarted it may have exited before checking that
			h.Reporter.Log.Warn(lost)
		}
	}
	if err != nil {
		return err
	}
	return cmd.reportResult(h, plan)
}

// startTransientUnit runs the same command line in a transient unit.
func (cmd *promoteCmd) startTransientUnit(ctx context.Context, t *etcdunit.Target) error {
	log, err := cmd.logger()
	if err != nil {
		return err
	}
	err = host.StartPromotion(ctx, t.Manager, t.Name, withRetry(cmd.args[1:]), envForUnit(cmd.env))
	if errors.Is(err, generator.ErrDown) {
		return exit.NotNow(fmt.Errorf("%w: promote needs a running etcd", err))
	}
	if err != nil {
		return exit.Unexpected(err)
	}
	log.Infof("promote continues in unit %s", host.PromotionUnit(t.Name))
	return nil
}

// withRetry returns the command line with --retry instead of --no-block.
func withRetry(args []string) []string {
	return append(slices.DeleteFunc(slices.Clone(args), func(arg string) bool {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		isReplaced := strings.HasPrefix(arg, "-") && slices.Contains([]string{"no-block", "retry"}, name)
		return arg == "--" || isReplaced
	}), "--retry")
}

// flagWithPassword returns the flag in args whose value contains a password, or "" if there is none.
func flagWithPassword(args []string) string {
	for i, arg := range args {
		name, value, given := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if !given && i+1 < len(args) {
			value = args[i+1]
		}
		isUser := name == "user" || name == "discovery-user"
		switch {
		case !strings.HasPrefix(arg, "-"):
		case name == "discovery-password", isUser && strings.Contains(value, ":"):
			return "--" + name
		}
	}
	return ""
}

// envForUnit returns the variables that the transient unit needs. It omits passwords, because every
// user can read a unit's environment. The unit gets them from the EnvironmentFile= of etcd's unit, or
// from --password-file.
func envForUnit(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(kv string) bool {
		name, value, _ := strings.Cut(kv, "=")
		userWithPassword := strings.HasSuffix(name, "_USER") && strings.Contains(value, ":")
		isOurs := strings.HasPrefix(name, environ.Prefix) || environ.IsBucketSetting(name)
		return !isOurs || strings.HasSuffix(name, "_PASSWORD") || userWithPassword
	})
}
