package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Source returns the snapshot of a verified manifest, for which the caller sets the other fields.
func (r Remote) Source(m Manifest) snapfile.Source {
	return r.source(m.Name, &snapfile.Digest{Size: m.Size, SHA256: m.SHA256, HeaderSHA256: m.HeaderSHA256})
}

func (r Remote) source(name string, digest *snapfile.Digest) snapfile.Source {
	open := func(ctx context.Context) (io.ReadCloser, int64, error) {
		object, err := r.Store.Download(ctx, name)
		switch {
		case errors.Is(err, bucket.ErrAbsent):
			return nil, 0, fs.ErrNotExist
		case err != nil:
			return nil, 0, err
		}
		return object, object.Size, nil
	}
	return snapfile.Source{Path: r.URL(name), Object: &snapfile.Object{Name: name, Open: open, Digest: digest}}
}

// Find returns the Source of the snapshot with this name, or of the latest if name is empty, and what to warn of.
// Without a secret, it accepts only a named snapshot, which is then trusted like a file that was downloaded by hand.
func (r Remote) Find(ctx context.Context, name string) (none snapfile.Source, warnings []string, err error) {
	switch {
	case len(r.Keys) > 0 && name == "":
		latest, err := r.Latest(ctx)
		return r.Source(latest.Manifest), latest.Warnings, err
	case len(r.Keys) > 0:
		m, err := r.Manifest(ctx, name)
		return r.Source(m), nil, err
	case name == "":
		all, err := r.list(ctx)
		if err != nil {
			return none, nil, err
		}
		return none, nil, exit.Refused(fmt.Errorf("the latest snapshot cannot be verified without the cluster's secret: pass --secret-file, "+
			"or if the cluster has no secret, the URL of one snapshot, such as '%s'", r.URL(all[0].object)))
	}
	unverified := r.source(name, nil)
	return unverified, []string{"the snapshot is not verified, because there is no secret: anyone who can write to the bucket may have made it"}, nil
}
