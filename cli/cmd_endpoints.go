package cli

import (
	"cmp"
	"context"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

type endpointsCmd struct {
	*app
	file   endpoints.File
	accept string
}

// The flags have no variables: on a member that has a file configured, the command must still print.
func endpointsCommand(a *app) *cli.Command {
	cmd := &endpointsCmd{app: a}
	f := &cmd.file
	return a.command(&cli.Command{
		Name:      "endpoints",
		Usage:     "print the voters' client URLs, or keep them current in a file",
		UsageText: "elastic-etcd endpoints [-o text|env|json] [--write FILE [--run PROGRAM]] " + help.GlobalOptions,
		Description: `It lists the voters that have started, also those that are down, if a quorum confirms them. A host
that is no member needs --endpoints, and the certificate and login of any application.

--write replaces the file only if the list has changed. It remembers the cluster and its members
in .FILE.state, and asks them too the next time. elastic-etcd-endpoints.timer runs it every minute.

EXAMPLES:
   elastic-etcd endpoints
   elastic-etcd endpoints --endpoints=http://10.0.0.1:2379 -o env --write=/etc/etcd-endpoints.env

EXIT CODES:
    0   the list is printed, or the file is current
    1   the program has failed: the next run tries it again
   75   no quorum answers: the file stays as it is
   78   another cluster answers, access is denied, or no voter has a usable URL`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "o", Destination: &f.Format.Kind, Value: "text", Usage: "`text|env|json`: a list with commas, a variable, or JSON"},
			&cli.StringFlag{Name: "variable", Destination: &f.Format.Variable, Value: endpoints.DefaultVariable, Usage: "`name` of the variable of -o env"},
			&cli.BoolFlag{Name: "no-scheme", Destination: &f.Format.NoScheme, Usage: "write HOST:PORT instead of URLs, as Patroni wants it"},
			&cli.StringFlag{Name: "write", Destination: &f.Path, Usage: "keep this `file` current, and print nothing"},
			&cli.StringFlag{Name: "run", Destination: &f.Program, Usage: "after a change, run this `program` with the path of the file; no shell runs it"},
			&cli.StringFlag{Name: "accept", Destination: &cmd.accept, Usage: "follow the cluster with this `ID` instead of the remembered one"},
			a.unitFlag(), a.configFlag(),
		},
		Action: a.withReadableConfig(cmd.run),
	})
}

// endpointsChoreFlags are the flags of maintain for its endpoints file.
func (a *app) endpointsChoreFlags(f *endpoints.File) []cli.Flag {
	return []cli.Flag{
		a.stringFlag(&f.Path, "endpoints-file", "", "keep the voters' client URLs current in this `file`"),
		a.stringFlag(&f.Format.Kind, "endpoints-format", "text", "`text|env|json`: format of that file"),
		a.stringFlag(&f.Format.Variable, "endpoints-variable", endpoints.DefaultVariable, "`name` of the variable in it"),
		a.boolFlag(&f.Format.NoScheme, "endpoints-no-scheme", false, "write HOST:PORT instead of URLs"),
		a.stringFlag(&f.Program, "endpoints-run", "", "run this `program` after a change of that file"),
	}
}

// confineWithFile is confineHost for a command that may also write an endpoints file. It does nothing
// if a program follows, which may need other rights.
func (a *app) confineWithFile(h *host.Host, r sandbox.Rights, f endpoints.File) error {
	switch {
	case f.Path == "":
		return a.confineHost(h, r)
	case f.Program != "":
		return nil
	}
	return a.confineHost(h, r.AlsoWriting(filepath.Dir(f.Path)))
}

func (cmd *endpointsCmd) check(c *cli.Command) (accept joiner.ID, err error) {
	f := &cmd.file
	if err := cmp.Or(noArguments(c), f.Format.Check("-o", "--variable")); err != nil {
		return 0, err
	}
	switch {
	case c.IsSet("write") && (f.Path == "" || strings.HasSuffix(f.Path, "/")):
		return 0, exit.Usagef("--write=%s does not name a file", f.Path)
	case f.Program != "" && f.Path == "":
		return 0, exit.Usagef("--run needs --write: only a file can change")
	case cmd.accept != "" && (accept.UnmarshalText([]byte(cmd.accept)) != nil || accept == 0):
		return 0, exit.Usagef("--accept=%s is not the ID of a cluster, in hex", cmd.accept)
	}
	f.Env, f.Log = cmd.env, cmd.stderr
	f.Program, err = backup.TrustedProgram("--run", f.Program)
	return accept, err
}

func (cmd *endpointsCmd) run(ctx context.Context, c *cli.Command) error {
	accept, err := cmd.check(c)
	if err != nil {
		return err
	}
	var last endpoints.Memory
	if cmd.file.Path != "" {
		if last, err = cmd.file.Recall(); err != nil {
			return err
		}
	}
	h, err := cmd.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()
	if err := cmd.confineWithFile(h, rightsToWatch(), cmd.file); err != nil {
		return err
	}
	observe := func(ctx context.Context) (joiner.Status, joiner.Observation, error) {
		return host.AwaitStatus(ctx, h.Settings.Policy, h.Observe)
	}
	list, unknown := endpoints.Find(ctx, h.Settings, observe, last, accept)
	switch {
	case unknown != nil:
	case cmd.file.Path == "":
		warnOfOmitted(h, list)
		return cmd.show("the endpoints", cmd.file.Format.Render(list))
	default:
		changed, err := cmd.file.Write(list, &last)
		if err != nil {
			return err
		}
		if changed {
			warnOfOmitted(h, list)
			h.Reporter.Log.Infof("wrote %s to %s", strings.Join(list.URLs, ","), cmd.file.Path)
		}
	}
	_, err = cmd.file.Notify(ctx, last) // one that has failed need not wait for the cluster
	return cmp.Or(err, unknown)
}

func warnOfOmitted(h *host.Host, list endpoints.List) {
	for _, why := range list.Omitted {
		h.Reporter.Log.Warn("left out: " + why)
	}
}
