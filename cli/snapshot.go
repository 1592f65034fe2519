package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
)

func (a *app) snapshotCommand() *cli.Command {
	return a.command(&cli.Command{
		Name:      "snapshot",
		Usage:     "save the data of the cluster in a file, and check such files",
		UsageText: "elastic-etcd snapshot COMMAND [options]",
		Description: `A snapshot has all keys at one moment. elastic-etcd restore founds a cluster from one.

EXAMPLE:
   elastic-etcd snapshot save && elastic-etcd snapshot check /var/backups/etcd`,
		Commands: []*cli.Command{a.snapshotSave(), a.snapshotCheck()},
		Action:   needsCommand,
	})
}

func (a *app) snapshotSave() *cli.Command {
	return a.command(&cli.Command{
		Name:      "save",
		Usage:     "save a snapshot of the cluster, and delete old ones",
		UsageText: "elastic-etcd snapshot save [--dir DIRECTORY] [--keep N] [--run PROGRAM] " + globalOptions,
		Description: `It gets the data from a healthy member, checks its hash and every page of the database, and
prints the path of the new file: etcd-TIME-CLUSTER-rREVISION.db. A file with this name is always
complete. Only root can read it: it has all keys, also secrets.

Then it deletes the oldest snapshots of the same cluster. It never deletes other files.

With --run, a program gets the path as its only argument, for example to copy the file to another
place. No shell runs it. It may take an hour.

EXAMPLE:
   elastic-etcd snapshot save --run=/usr/local/bin/copy-away

EXIT CODES: 75 if no quorum answers, or there is no room. Also if the program fails: then the
snapshot stays.`,
		Flags: []cli.Flag{
			formatFlag(),
			&cli.StringFlag{Name: "dir", Value: snapshotDir, Usage: "`directory` of the snapshots", Sources: a.variable("snapshot-dir")},
			&cli.IntFlag{Name: "keep", Value: keptSnapshots, Usage: "`number` of snapshots to keep of this cluster", Sources: a.variable("snapshot-keep")},
			&cli.StringFlag{Name: "run", Usage: "run this program with the path of the new `file`", Sources: a.variable("snapshot-run")},
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.reading(a.saveSnapshot),
	})
}

func (a *app) snapshotCheck() *cli.Command {
	return a.command(&cli.Command{
		Name:      "check",
		Usage:     "check that a snapshot is complete, and show what is in it",
		UsageText: "elastic-etcd snapshot check [-o text|json] FILE",
		Description: `It compares the content with the hash at the end of the file, and reads every page of the
database. Of a directory, it checks the newest snapshot.

EXAMPLE:
   elastic-etcd snapshot check /var/backups/etcd

EXIT CODES: 78 if the file is damaged, or no snapshot.`,
		Flags:  []cli.Flag{formatFlag()},
		Action: a.checkSnapshot,
	})
}

// argument returns the only argument of a command.
func argument(c *cli.Command, what string) (string, error) {
	if c.Args().Len() != 1 {
		return "", exit.Usagef("%s takes one %s", c.FullName(), what)
	}
	return c.Args().First(), nil
}

func (a *app) checkSnapshot(_ context.Context, c *cli.Command) error {
	path, err := argument(c, "file or directory")
	if err != nil {
		return err
	}
	asJSON, err := wantsJSON(c)
	if err != nil {
		return err
	}
	log, err := newLogger(c, a.stderr)
	if err != nil {
		return err
	}
	f, s, err := openSnapshot(path, a.meter(log))
	if err != nil {
		return err
	}
	f.Close()
	return a.showSnapshot(s, asJSON)
}
