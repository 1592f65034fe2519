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

func (a *app) discoveryGC() *cli.Command {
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
		Flags:  []cli.Flag{formatFlag(), &cli.BoolFlag{Name: "dry-run", Usage: "print the registrations, but delete none"}},
		Action: a.believing(a.collect),
	})
}

func (a *app) collect(ctx context.Context, c *cli.Command) error {
	asJSON, err := wantsJSON(c)
	if err != nil {
		return err
	}
	w, err := a.openToken(c)
	if err != nil {
		return err
	}
	defer w.close()
	f, can := w.sources.Founding.(forgetter)
	if !can {
		return exit.Usagef("this source has no registrations that could be deleted")
	}
	r, err := w.lookAtToken(ctx)
	switch {
	case err != nil:
		return err
	case r.cluster == nil && len(r.d.Entries) > r.d.Size: // not only founders
		return exit.With(r.untold.Code, fmt.Errorf("nothing deleted: %w", r.untold.Err))
	}
	return a.forgetAll(ctx, r.collectable(), f, c.Bool("dry-run"), asJSON)
}

// forgetAll deletes all that it can, prints what is deleted, and returns the failures
// together.
func (a *app) forgetAll(ctx context.Context, list []joiner.Entry, f forgetter, dry, asJSON bool) error {
	gone := shownDeletion{Deleted: []joiner.Entry{}, DryRun: dry}
	var left error
	for _, e := range list {
		err := f.Forgettable(e)
		if !dry {
			err = f.Forget(ctx, e)
		}
		if err != nil {
			left = andAlso(left, err)
			continue
		}
		gone.Deleted = append(gone.Deleted, e)
	}
	if err := gone.write(a.stdout, asJSON); err != nil {
		return exit.Unexpected(err)
	}
	if left != nil {
		return exit.NotNow(left)
	}
	return nil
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
