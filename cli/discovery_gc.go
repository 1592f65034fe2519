package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

type discoveryGCCmd struct {
	*app
	dryRun bool
}

func discoveryGCCommand(a *app) *cli.Command {
	cmd := &discoveryGCCmd{app: a}
	return a.command(&cli.Command{
		Name:      "gc",
		Usage:     "delete the registrations of former members",
		UsageText: "elastic-etcd discovery gc [--dry-run] [-o text|json] [URL]",
		Description: `It prints the value of each registration that it deletes. It keeps the registrations of
the founders, and deletes nothing if no quorum of the cluster answers.

` + tokenUsage + `

EXAMPLE:
   elastic-etcd discovery gc --dry-run http://discovery.example.org:8087/TOKEN

EXIT CODES: 75 if the cluster has no quorum or a deletion failed, 78 if the token does not
exist or the cluster denies access (credentials, TLS).`,
		Flags:  []cli.Flag{a.formatFlag(), &cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "print the registrations, but delete none"}},
		Action: a.trusting(cmd.run),
	})
}

func (cmd *discoveryGCCmd) run(ctx context.Context, c *cli.Command) error {
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	w, err := cmd.openToken(c)
	if err != nil {
		return err
	}
	defer w.close()
	gone, err := collectGarbage(ctx, w, cmd.dryRun)
	if gone != nil {
		if err := gone.write(cmd.stdout, asJSON); err != nil {
			return exit.Unexpected(err)
		}
	}
	return err
}

// collectGarbage deletes the registrations of former members. It goes on after a failure, so it may
// return both what it has deleted and an error. The result is nil if it could not begin.
func collectGarbage(ctx context.Context, w *host, dryRun bool) (*shownDeletion, error) {
	f, can := w.sources.Founding.(forgetter)
	if !can {
		return nil, exit.Usagef("this source has no registrations that could be deleted")
	}
	r, err := lookAtToken(ctx, w)
	switch {
	case err != nil:
		return nil, err
	case r.cluster == nil && len(r.d.Entries) > r.d.Size: // not only founders
		return nil, exit.With(r.untold.Code, fmt.Errorf("nothing deleted: %w", r.untold.Err))
	}
	return forgetAll(ctx, r.collectable(), f, dryRun)
}

func forgetAll(ctx context.Context, list []joiner.Entry, f forgetter, dryRun bool) (*shownDeletion, error) {
	gone := &shownDeletion{Deleted: []joiner.Entry{}, DryRun: dryRun}
	var failures error
	for _, e := range list {
		err := f.Forgettable(e)
		if !dryRun {
			err = f.Forget(ctx, e)
		}
		if err != nil {
			failures = andAlso(failures, err)
			continue
		}
		gone.Deleted = append(gone.Deleted, e)
	}
	if failures != nil {
		return gone, exit.NotNow(failures)
	}
	return gone, nil
}

// shownDeletion is the output of -o json.
type shownDeletion struct {
	Deleted []joiner.Entry `json:"deleted"`
	DryRun  bool           `json:"dry_run"`
}

func (d shownDeletion) write(w io.Writer, asJSON bool) error {
	if asJSON {
		return format.WriteJSON(w, d)
	}
	for _, e := range d.Deleted {
		if _, err := fmt.Fprintln(w, format.Printable(e.Value)); err != nil {
			return err
		}
	}
	return nil
}

// andAlso joins errors on one line.
func andAlso(all, err error) error {
	if all == nil {
		return err
	}
	return fmt.Errorf("%w; %w", all, err)
}
