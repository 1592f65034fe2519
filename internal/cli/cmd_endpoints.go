package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

type endpointsCmd struct {
	*app
	file   endpoints.File
	accept string
}

// endpointsCommand returns the command endpoints. Its own flags cannot be set by variables. If they
// could, then on a member whose configuration names an endpoints file, the command would write that
// file instead of printing the list.
func endpointsCommand(a *app) *cli.Command {
	cmd := &endpointsCmd{app: a}
	f := &cmd.file
	return &cli.Command{
		Name:      "endpoints",
		Usage:     "print the voters' client URLs, or keep them up to date in a file",
		UsageText: "elastic-etcd endpoints [-o text|env|json] [--write FILE [--run PROGRAM]] " + help.GlobalOptions,
		Description: `Lists every voter that has ever started, including those that are down now. A quorum must
confirm the list.

On a host that is not a member, pass --endpoints and the credentials of any application:
--cacert, --cert and --key, and --user with --password-file.

With --write, the file is replaced only if the list has changed. The cluster's ID and members
are saved in .FILE.state, so that the next run can also contact these members.
elastic-etcd-endpoints.timer runs this command once a minute.

EXAMPLES:
   elastic-etcd endpoints
   elastic-etcd endpoints -o env --write=/etc/etcd-endpoints.env

EXIT STATUS:
    0   the list was printed, or the file is up to date
    1   the program of --run failed; the next run tries it again
   75   no quorum responds; the file is left unchanged
   78   a different cluster responds, access was denied, or no voter has a usable URL`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "o", Destination: &f.Format.Kind, Value: "text",
				Usage: "`text|env|json`: output format: a comma-separated list, a variable assignment, or JSON"},
			&cli.StringFlag{Name: "variable", Destination: &f.Format.Variable, Value: endpoints.DefaultVariable, Usage: "`name` of the variable for -o env"},
			&cli.BoolFlag{Name: "no-scheme", Destination: &f.Format.NoScheme, Usage: "write HOST:PORT instead of URLs, as Patroni expects"},
			&cli.StringFlag{Name: "write", Destination: &f.Path, Usage: "update this `file` instead of printing the list"},
			&cli.StringFlag{Name: "run", Destination: &f.Program,
				Usage: "after the file has changed, run this `program` with the file's path as its argument; it is run without a shell"},
			&cli.StringFlag{Name: "accept", Destination: &cmd.accept, Usage: "accept the cluster with this `ID` instead of the one that an earlier run has saved"},
			a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withReadableConfig(cmd.run),
	}
}

// endpointsFile returns the flags with which maintain keeps an endpoints file up to date.
func (b flagBuilder) endpointsFile(f *endpoints.File) []cli.Flag {
	return []cli.Flag{
		b.string(&f.Path, "endpoints-file", "", "keep the voters' client URLs up to date in this `file`"),
		anyCase(b.string(&f.Format.Kind, "endpoints-format", "text", "`text|env|json`: format of --endpoints-file")),
		b.string(&f.Format.Variable, "endpoints-variable", endpoints.DefaultVariable, "`name` of the variable, for --endpoints-format=env"),
		b.bool(&f.Format.NoScheme, "endpoints-no-scheme", false, "write HOST:PORT instead of URLs to --endpoints-file"),
		b.string(&f.Program, "endpoints-run", "", "run this `program` after --endpoints-file has changed"),
	}
}

func (cmd *endpointsCmd) check(c *cli.Command) (accept joiner.ID, err error) {
	f := &cmd.file
	if err := cmp.Or(noArguments(c), f.Format.Check("-o", "--variable")); err != nil {
		return 0, err
	}

	namesFile := f.Path != "" && !strings.HasSuffix(f.Path, "/")
	switch {
	case c.IsSet("write") && !namesFile:
		return 0, exit.Usagef("--write=%s does not name a file", f.Path)
	case f.Program != "" && f.Path == "":
		return 0, exit.Usagef("--run needs --write, because the program is run when the file changes")
	}

	if cmd.accept != "" {
		if err := accept.UnmarshalText([]byte(cmd.accept)); err != nil || accept == 0 {
			return 0, exit.Usagef("--accept=%s is not a cluster ID in hexadecimal", cmd.accept)
		}
	}

	f.Env, f.Log = cmd.in.env, cmd.term.stderr
	f.Program, err = program.Trusted("--run", f.Program)
	return accept, err
}

func (cmd *endpointsCmd) run(ctx context.Context, c *cli.Command) error {
	accept, err := cmd.check(c)
	if err != nil {
		return err
	}

	var last endpoints.State
	if cmd.file.Path != "" {
		if last, err = cmd.file.ReadState(); err != nil {
			return err
		}
	}

	h, err := cmd.hosts.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()

	if err := cmd.sandbox.confineWithFile(h, rightsToReadAll(), cmd.file); err != nil {
		return err
	}

	observe := func(ctx context.Context) (joiner.Status, joiner.Observation, error) {
		s, o, err := host.AwaitStatus(ctx, h.Settings().Policy, h.Observe)
		h.MarkOutvoted(ctx, s)
		return s, o, err
	}

	list, findErr := endpoints.Find(ctx, h.Settings(), observe, last, accept)
	switch {
	case findErr != nil:
	case cmd.file.Path == "":
		warnOfOmitted(h.Log(), list)
		return cmd.term.Result("the endpoints", output.Verbatim(cmd.file.Format.Render(list)))
	default:
		changed, err := cmd.file.Write(list, &last)
		if err != nil {
			return err
		}
		if changed {
			warnOfOmitted(h.Log(), list)
			h.Log().Infof("wrote %s to %s", strings.Join(list.URLs, ","), cmd.file.Path)
		}
	}

	_, err = cmd.file.Notify(ctx, last) // retry a failed program even if the cluster is unreachable
	return cmp.Or(err, findErr)
}

func warnOfOmitted(log logrus.FieldLogger, list endpoints.List) {
	for _, why := range list.Omitted {
		log.Warn("omitted from the list: " + why)
	}
}
