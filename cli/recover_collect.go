package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcdbin"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

type recoverCollectCmd struct {
	*app
	out string
}

func recoverCollectCommand(a *app) *cli.Command {
	cmd := &recoverCollectCmd{app: a}
	return a.command(&cli.Command{
		Name:      "collect",
		Usage:     "print what the data of this host has, for recover plan",
		UsageText: "elastic-etcd recover collect [--out FILE] [--unit UNIT] " + globalOptions,
		Description: `etcd has to be stopped. The data is only read. On a configured host no flag is needed.

EXAMPLES:
   systemctl stop etcd && elastic-etcd recover collect --out=$(hostname).json
   elastic-etcd recover collect --data-dir=/mnt/old-disk/etcd --out=n3.json`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "out", Destination: &cmd.out, Usage: "write to this `file` instead of standard output"},
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.reading(cmd.run),
	})
}

func (cmd *recoverCollectCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	log, err := cmd.logger()
	if err != nil {
		return err
	}
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.close()
	s, err := survivor(ctx, cmd.options, t, log)
	if failed := (*exit.Error)(nil); errors.As(err, &failed) {
		return failed
	}
	if err != nil {
		return cmd.refuseRecovery(whyNoSurvivor(err, t.name))
	}
	if err := cmd.writeJSON(cmd.out, "what the data of this host has", s); err != nil {
		return err
	}
	log.Infof("%q has the data of member %s (%q) of cluster %s: it ends with term %d, entry %d", s.DataDir, s.Member, s.Name, s.Cluster, s.LastTerm, s.LastIndex)
	log.Info("what to do: copy the files of all hosts to one, and run there: elastic-etcd recover plan FILE...")
	return nil
}

// survivor reads the data of this host.
func survivor(ctx context.Context, o options, t *target, log *logrus.Logger) (s recovery.Survivor, err error) {
	if o, err = t.complete(o); err != nil {
		return s, err
	}
	dataDir := o.DataDirOrDefault()
	if dataDir == "" {
		return s, exit.Usagef("this host has no configuration that names the data dir: give --data-dir=DIR or --unit=UNIT")
	}
	if s, err = datadir.ReadSurvivor(dataDir, o.WALDir); err != nil {
		return s, err
	}
	s.Taken, s.Unit = time.Now().UTC().Truncate(time.Second), t.name
	s.Host, _ = os.Hostname()
	if dir, err := filepath.Abs(s.DataDir); err == nil {
		s.DataDir = dir
	}
	if s.Etcd, err = t.etcdRelease(ctx, o); err != nil {
		log.Warnf("%s: %v", etcdUnknown, err)
	}
	return s.Sealed(), nil
}

// etcdRelease returns the release of the etcd that the unit starts, or of the one in PATH.
func (t *target) etcdRelease(ctx context.Context, o options) (joiner.Release, error) {
	e, _, err := readEtcd(o)
	if err != nil {
		return joiner.Release{}, err
	}
	own := etcdbin.Program{Source: t.ownEtcd(settings{etcd: e}).etcd}
	return own.Release(ctx)
}

// whyNoSurvivor says what to do if the data of this host cannot be used now.
func whyNoSurvivor(err error, unit string) recovery.Refusal {
	r := recovery.Refusal{Text: err.Error()}
	switch {
	case errors.Is(err, datadir.ErrRunning):
		r.Reason, r.Hint = recovery.EtcdRuns, fmt.Sprintf("run elastic-etcd status: with a quorum no recovery is needed. Without one, stop etcd first: systemctl stop %s", cmp.Or(unit, "etcd"))
	case errors.Is(err, datadir.ErrNoData):
		r.Reason, r.Hint = recovery.NoData, "if the data is in another directory, or on another disk, add --data-dir=DIR"
	case errors.Is(err, os.ErrPermission):
		r.Reason, r.Hint = recovery.DataUnreadable, "run this as root"
	default:
		r.Reason, r.Hint = recovery.DataUnreadable, "keep this data, and look for the disks of the other members. If no disk is left, restore a snapshot"
	}
	return r
}

// writeJSON writes a value to a file, or to standard output if no file is given.
func (a *app) writeJSON(file, what string, v any) error {
	var b bytes.Buffer
	if err := format.WriteJSON(&b, v); err != nil {
		return exit.Unexpected(err)
	}
	if file == "" {
		return a.deliver(what, b.Bytes())
	}
	if _, err := generator.Write(file, b.Bytes(), 0o644); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}
