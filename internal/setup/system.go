package setup

import (
	"context"
	"path/filepath"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/configure"
	"github.com/sttts/elastic-etcd/internal/target"
)

// systemd is what a run asks of the service manager.
type systemd interface {
	State(ctx context.Context, unit string) (generator.State, error)
	SetMasked(ctx context.Context, unit string, masked, runtime bool) error
	Enable(ctx context.Context, units ...string) error
	Restart(ctx context.Context, unit string) error
	StopAndWait(ctx context.Context, unit string) error
	Reload(ctx context.Context) error
	// Host reads a unit, in order to configure it. The caller closes its Target.
	Host(ctx context.Context, unit string) (configure.Host, error)
}

// manager is the systemd of this host.
type manager struct{ *generator.Manager }

// Reload tries again if systemd limits the rate of reloads.
func (m manager) Reload(ctx context.Context) error {
	return (&target.Target{Manager: m.Manager}).Reload(ctx)
}

func (manager) Host(ctx context.Context, unit string) (configure.Host, error) {
	t, err := target.Named(ctx, unit)
	if err != nil {
		return configure.Host{}, err
	}
	return configure.ThisHost(t), nil
}

// path returns where this run finds a file of the host.
func (r *run) path(file string) string { return filepath.Join(r.root, file) }
