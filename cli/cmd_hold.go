package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/joiner"
)

type holdCmd struct {
	*app
	release bool
}

func holdCommand(a *app) *cli.Command {
	cmd := &holdCmd{app: a}
	return a.command(&cli.Command{
		Name:      "hold",
		Usage:     "wait until the etcd of this host may stop, and let no other one stop meanwhile",
		UsageText: "elastic-etcd hold [--release] [-o text|json] [--unit UNIT] " + help.GlobalOptions,
		Description: `Run it before a reboot. It ends with 0 once all voters are healthy and no other host stops
or changes the members. Then no other host may stop or leave until this etcd has started again,
and for two minutes none may join. If the wait takes longer than --timeout, it ends with 75.

If etcd is not to stop after all, give up the hold with --release.

EXAMPLE:
   elastic-etcd hold && systemctl reboot`,
		Flags:  []cli.Flag{&cli.BoolFlag{Name: "release", Destination: &cmd.release, Usage: "give up the hold of this host"}, a.formatFlag(), a.unitFlag(), a.configFlag()},
		Action: a.withWholeConfig(cmd.run),
	})
}

func (cmd *holdCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	if !cmd.release && cmd.isSwitchedOff(ctx) {
		log, err := cmd.logger()
		if err == nil {
			log.Infof("%s stops, but neither the host nor etcd does: no hold is taken", generator.HoldUnit)
		}
		return err
	}
	if !cmd.release && cmd.leavesInstead(ctx) {
		return nil
	}
	return cmd.changeOwnMember(ctx, cmd.options.WithoutDeadAfter(), func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
		p.Releases = cmd.release
		return joiner.RunHold(ctx, p, w)
	})
}

// isSwitchedOff reports whether this is the ExecStop= of the hold unit while etcd keeps running, as for
// systemctl disable --now. Nothing would end that hold. If systemd does not say, a shutdown is assumed.
func (cmd *holdCmd) isSwitchedOff(ctx context.Context) bool {
	if cmd.env.Get("SERVICE_RESULT") == "" { // systemd sets it for the commands that stop a unit
		return false
	}
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return false
	}
	defer t.Close()
	return generator.HoldStopsAlone(ctx, t.Name)
}
