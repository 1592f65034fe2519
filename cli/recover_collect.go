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
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

func (a *app) recoverCollect() *cli.Command {
	return a.command(&cli.Command{
		Name:      "collect",
		Usage:     "print what the data of this host has, for recover plan",
		UsageText: "elastic-etcd recover collect [--out FILE] [--unit UNIT] " + globalOptions,
		Description: `etcd has to be stopped. The data is only read. On a configured host no flag is needed.

EXAMPLES:
   systemctl stop etcd && elastic-etcd recover collect --out=$(hostname).json
   elastic-etcd recover collect --data-dir=/mnt/old-disk/etcd --out=n3.json`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "out", Usage: "write to this `file` instead of standard output"},
			&cli.StringFlag{Name: "unit", Usage: "`unit` that runs etcd: its settings are the defaults of the flags", Sources: a.variable("unit")},
			a.configFlag(),
		},
		Action: a.reading(a.collectSurvivor),
	})
}

func (a *app) collectSurvivor(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	log, err := newLogger(c, a.stderr)
	if err != nil {
		return err
	}
	t, err := a.runningTarget(ctx, c)
	if err != nil {
		return err
	}
	defer t.close()
	s, err := a.survivor(ctx, c, t, log)
	if failed := (*exit.Error)(nil); errors.As(err, &failed) {
		return failed
	}
	if err != nil {
		return a.refuseRecovery(c, whyNoSurvivor(err, t.name))
	}
	if err := a.write(c, "what the data of this host has", s); err != nil {
		return err
	}
	log.Infof("%q has the data of member %s (%q) of cluster %s: it ends with term %d, entry %d", s.DataDir, s.Member, s.Name, s.Cluster, s.LastTerm, s.LastIndex)
	log.Info("what to do: copy the files of all hosts to one, and run there: elastic-etcd recover plan FILE...")
	return nil
}

// survivor reads the data of this host.
func (a *app) survivor(ctx context.Context, c *cli.Command, t *target, log *logrus.Logger) (s recovery.Survivor, err error) {
	d := unitDefaults{c, t}
	if err := d.believe(); err != nil {
		return s, err
	}
	dataDir, err := dataDirOf(d)
	if err != nil {
		return s, err
	}
	if s, err = datadir.ReadSurvivor(dataDir, d.String("wal-dir")); err != nil {
		return s, err
	}
	s.Taken, s.Unit = time.Now().UTC().Truncate(time.Second), t.name
	s.Host, _ = os.Hostname()
	if dir, err := filepath.Abs(s.DataDir); err == nil {
		s.DataDir = dir
	}
	if s.Etcd, err = t.etcdRelease(ctx, d); err != nil {
		log.Warnf("%s: %v", etcdUnknown, err)
	}
	return s.Sealed(), nil
}

// dataDirOf returns the data dir, by the rules of etcd.
func dataDirOf(v values) (string, error) {
	if dir := v.String("data-dir"); dir != "" {
		return dir, nil
	}
	if v.String("name") == "" {
		return "", exit.Usagef("this host has no configuration that names the data dir: give --data-dir=DIR or --unit=UNIT")
	}
	return v.String("name") + ".etcd", nil
}

// etcdRelease returns the release of the etcd that the unit starts, or of the one in PATH.
func (t *target) etcdRelease(ctx context.Context, v values) (joiner.Release, error) {
	e, _, err := readEtcd(v)
	if err != nil {
		return joiner.Release{}, err
	}
	own := ownEtcd{localEtcd: t.ownEtcd(settings{etcd: e}).etcd}
	return own.look(ctx)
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

// write prints a value as JSON, or writes it to the file of --out.
func (a *app) write(c *cli.Command, what string, v any) error {
	var b bytes.Buffer
	if err := format.WriteJSON(&b, v); err != nil {
		return exit.Unexpected(err)
	}
	if c.String("out") == "" {
		return a.deliver(what, b.Bytes())
	}
	if _, err := generator.Write(c.String("out"), b.Bytes(), 0o644); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}
