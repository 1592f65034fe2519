package tokens

import (
	"context"
	"fmt"
	"io"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// CollectGarbage deletes the registrations of former members. It goes on after a failure, so it may
// return both what it has deleted and an error. The result is nil if it could not begin.
func CollectGarbage(ctx context.Context, w *host.Host, dryRun bool) (*Deletion, error) {
	f, can := w.Sources.Founding.(host.Forgetter)
	if !can {
		return nil, exit.Usagef("this source has no registrations that could be deleted")
	}
	r, err := Inspect(ctx, w)
	switch {
	case err != nil:
		return nil, err
	case r.cluster == nil && len(r.discovery.Entries) > r.discovery.Size: // not only founders
		return nil, exit.With(r.noCluster.Code, fmt.Errorf("nothing deleted: %w", r.noCluster.Err))
	}
	return forgetAll(ctx, r.collectable(), f, dryRun)
}

func forgetAll(ctx context.Context, list []joiner.Entry, f host.Forgetter, dryRun bool) (*Deletion, error) {
	gone := &Deletion{Deleted: []joiner.Entry{}, DryRun: dryRun}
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

// Deletion is the output of -o json.
type Deletion struct {
	Deleted []joiner.Entry `json:"deleted"`
	DryRun  bool           `json:"dry_run"`
}

func (d Deletion) Write(w io.Writer, asJSON bool) error {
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
