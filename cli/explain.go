package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
)

type explainCmd struct {
	*app
	member, since, format string
}

func explainCommand(a *app) *cli.Command {
	cmd := &explainCmd{app: a}
	return a.command(&cli.Command{
		Name:      "explain",
		Usage:     "print what this host decided earlier, and why",
		UsageText: "elastic-etcd explain [--member NAME|ID] [--since TIME] [-o text|json|html] [FILE...]",
		Description: `It lists the decisions of this host. With --member or a FILE it also shows what each one
rested on, and which single fact would have changed it. It decides again on the same facts,
and warns if this version decides otherwise. It asks no other host and changes nothing.

A member is removed by the host that takes its place, or by the one where leave or evict ran.
Run explain there, as root. If you do not know which host that was, try them all.

EXAMPLES:
   elastic-etcd explain --since=2h
   elastic-etcd explain --member=n3
   elastic-etcd explain --member=n3 -o html > n3.html`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "member", Destination: &cmd.member, Usage: "only decisions about the member `NAME|ID`, or by its host"},
			&cli.StringFlag{Name: "since", Destination: &cmd.since, Usage: "only decisions since this `time`: 2h, 2006-01-02 or \"2006-01-02 15:04\""},
			&cli.StringFlag{Name: "o", Destination: &cmd.format, Value: "text", Usage: "`text|json|html`: output format"},
			a.configFlag(),
		},
		Action: a.reading(cmd.run),
	})
}

func (cmd *explainCmd) run(_ context.Context, c *cli.Command) error {
	show, known := map[string]func(io.Writer, query, []explained) error{"text": writeExplained, "json": writeExplainedJSON, "html": writeTimeline}[cmd.format]
	if !known {
		return exit.Usagef("-o=%s is not text, json or html", cmd.format)
	}
	q := query{member: cmd.member, files: c.Args().Slice(), dir: cmd.options.HistoryDir}
	var err error
	if q.since, err = parseSince(cmd.since, time.Now()); err != nil {
		return err
	}
	found, err := q.find(func(err error) { cmd.complain("skipped: " + err.Error()) })
	if err != nil {
		return err
	}
	for i := range found {
		found[i].judge(cmd.options.Sources.DiscoveryURL, version())
	}
	var b bytes.Buffer
	if err := show(&b, q, found); err != nil {
		return exit.Unexpected(err)
	}
	if _, err := cmd.stdout.Write(b.Bytes()); err != nil {
		return exit.Unexpected(fmt.Errorf("write the explanation: %w", err))
	}
	return nil
}

// query says which decisions are wanted.
type query struct {
	member string
	since  time.Time
	files  []string // none = those in dir
	dir    string
}

// detailed reports whether the evidence is wanted, too.
func (q query) detailed() bool { return q.member != "" || len(q.files) > 0 }

// about reports whether a decision is about the member that is asked for.
func (q query) about(e explained) bool { return q.member == "" || e.decision().Concerns(q.member) }

// parseSince parses a time, or how long ago it is.
func parseSince(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if ago, err := time.ParseDuration(text); err == nil {
		return now.Add(-max(ago, -ago)), nil
	}
	for _, layout := range []string{time.DateOnly, "2006-01-02 15:04", time.DateTime, time.RFC3339} {
		if at, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return at, nil
		}
	}
	return time.Time{}, exit.Usagef("--since=%s is not a time such as 2h, 2006-01-02 or \"2006-01-02 15:04\"", text)
}

// find reads the decisions that are wanted, the oldest first. If one is about the member,
// it returns all of the same run.
func (q query) find(skipped func(error)) ([]explained, error) {
	paths := q.files
	if len(paths) == 0 {
		var err error
		if paths, err = historyFiles(q.dir); err != nil {
			return nil, err
		}
	}
	var found []explained
	for _, path := range paths {
		r, err := readRecord(path)
		switch {
		case err != nil && len(q.files) > 0:
			return nil, exit.Usagef("%w", err)
		case err != nil:
			skipped(err)
		case !r.Time.Before(q.since):
			found = append(found, explained{File: path, record: r})
		}
	}
	slices.SortStableFunc(found, func(a, b explained) int { return a.Time.Compare(b.Time) })
	return slices.Concat(slices.DeleteFunc(runs(found), func(run []explained) bool { return !slices.ContainsFunc(run, q.about) })...), nil
}

// runs groups decisions by the run that made them.
func runs(found []explained) [][]explained {
	var groups [][]explained
	for i, e := range found {
		if i == 0 || !e.Run.Equal(found[i-1].Run) || e.Policy.Name != found[i-1].Policy.Name {
			groups = append(groups, nil)
		}
		last := &groups[len(groups)-1]
		*last = append(*last, e)
	}
	return groups
}

// historyFiles lists the files of the history. Without a directory there are none.
func historyFiles(dir string) ([]string, error) {
	if dir == noHistory {
		return nil, exit.Usagef("this host keeps no history (-history-dir=%s)", noHistory)
	}
	var paths []string
	for _, part := range []string{changes, ends} {
		r := ring(dir, part)
		names, err := r.Names()
		switch {
		case errors.Is(err, fs.ErrPermission):
			return nil, exit.Usagef("%w: run this as root", err)
		case err != nil:
			return nil, exit.Unexpected(err)
		}
		for _, name := range names {
			paths = append(paths, filepath.Join(r.Dir, name))
		}
	}
	return paths, nil
}
