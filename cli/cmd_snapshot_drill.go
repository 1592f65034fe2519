package cli

import (
	"context"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/restore"
	"github.com/sttts/elastic-etcd/internal/command/snapshot"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// drillOptions are the flags of snapshot check --restore.
type drillOptions struct {
	restore, serve bool
	etcdutl        string
}

func (o drillOptions) requested() bool { return o.restore || o.serve }

func (cmd *snapshotCheckCmd) drillFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "restore", Destination: &cmd.drill.restore, Usage: "also restore it into a temporary directory, and read from an etcd there"},
		&cli.BoolFlag{Name: "serve", Destination: &cmd.drill.serve, Usage: "like --restore, but keep that etcd running until Ctrl-C"},
		cmd.flags.string(&cmd.drill.etcdutl, "etcdutl", "", "executable `file` of etcdutl (default: the one in PATH, otherwise the one in a package of etcd)"),
	}
}

func (cmd *snapshotCheckCmd) runDrill(ctx context.Context, source snapfile.Source) (err error) {
	d := snapshot.Drill{TempDir: source.TempDirOrDefault(), Serve: cmd.drill.serve, Began: time.Now(), Meter: source.Meter}
	installed := etcdbin.Of(cmd.in.hostRoot, "").Installed()
	if d.Etcds, err = snapshot.FindEtcds(ctx, cmd.in.options.EtcdBinary, installed); err != nil {
		return err
	}
	r, err := restore.Options{Etcdutl: cmd.drill.etcdutl, Bump: new(int64), HostRoot: cmd.in.hostRoot}.OpenSnapshot(ctx, source)
	if err != nil {
		return err
	}
	defer r.File.Close()
	d.File, d.Snapshot, d.Etcdutl = r.File, r.Snapshot, r.Etcdutl
	return d.Run(ctx, func(result snapshot.DrillResult) error {
		result.Etcdctl = etcdbin.Etcdctl(installed)
		return cmd.term.Result("the result", result)
	})
}
