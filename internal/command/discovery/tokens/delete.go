package tokens

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Delete deletes the token at url and its registrations. It reads the admin secret from secretFile
// or, if that is empty, from the environment.
func Delete(ctx context.Context, url, secretFile string, files etcdapi.TLSFiles, env environ.Vars) error {
	if bucket.IsURL(url) {
		return exit.Usagef("elastic-etcd deletes nothing in a bucket, because the snapshots are stored with the token: " +
			"delete the objects below its URL with the tools of the store")
	}

	token, err := discovery.ParseToken(url)
	if err != nil {
		return exit.Usagef("%w", err)
	}

	secret, err := adminSecret(secretFile, env)
	if err != nil {
		return err
	}

	client, err := serviceClient(files)
	if err != nil {
		return exit.Usagef("%w", err)
	}

	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := discovery.DeleteToken(ctx, client, token, secret); err != nil {
		return withExitCode(err)
	}

	return nil
}

// adminSecret reads the admin secret from file or, if that is empty, from the environment.
func adminSecret(file string, env environ.Vars) (string, error) {
	if file != "" {
		secret, err := settings.ReadSecret(file)
		if err != nil {
			return "", exit.Usagef("--secret-file: %w", err)
		}
		return secret, nil
	}
	secret := env.Get(environ.DiscoverySecret)
	if secret == "" {
		return "", exit.Usagef("no secret: give --secret-file=FILE, which discovery new --secret-file=FILE wrote, or %s", environ.DiscoverySecret)
	}
	return secret, nil
}

// CollectGarbage deletes the registrations of former members. It continues after a failure, so it
// may return both what it has deleted and an error. The result is nil if it could not begin.
func CollectGarbage(ctx context.Context, h *host.Host, dryRun bool) (*Deletion, error) {
	f, ok := h.API().Sources.Bootstrapping.(host.Forgetter)
	if !ok {
		return nil, exit.Usagef("this source has no registrations that could be deleted")
	}

	t, err := Inspect(ctx, h)
	switch {
	case err != nil:
		return nil, err
	// If hosts have registered after the initial members, only a quorum knows which of them have left.
	case t.cluster == nil && len(t.discovery.Entries) > t.discovery.Size:
		return nil, exit.With(t.clusterErr.Code, fmt.Errorf("nothing deleted: %w", t.clusterErr.Err))
	}

	return deleteAll(ctx, t.staleRegistrations(), f, dryRun)
}

// deleteAll deletes the registrations in list. A dry run only checks that each could be deleted.
func deleteAll(ctx context.Context, list []joiner.Entry, f host.Forgetter, dryRun bool) (*Deletion, error) {
	gone := &Deletion{Deleted: []joiner.Entry{}, DryRun: dryRun}
	var failures error
	for _, e := range list {
		err := f.Forgettable(e)
		if !dryRun {
			err = f.Forget(ctx, e)
		}
		if err != nil {
			failures = joinInline(failures, err)
			continue
		}
		gone.Deleted = append(gone.Deleted, e)
	}

	if failures != nil {
		return gone, exit.NotNow(failures)
	}

	return gone, nil
}

// Deletion lists the registrations that CollectGarbage has deleted, or would delete in a dry run.
// It is also the output of -o json.
type Deletion struct {
	Deleted []joiner.Entry `json:"deleted"`
	DryRun  bool           `json:"dry_run"`
}

// Draw prints each registration on a line of its own.
func (d Deletion) Draw(p *screen.Page) {
	for _, e := range d.Deleted {
		p.Data(format.Printable(e.Value) + "\n")
	}
}

// joinInline is like errors.Join, but keeps the message on one line.
func joinInline(all, err error) error {
	if all == nil {
		return err
	}
	return fmt.Errorf("%w; %w", all, err)
}
