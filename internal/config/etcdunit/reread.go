package etcdunit

import "context"

// Reload makes systemd run the generator and read all units again. It starts and stops nothing.
func (t *Target) Reload(ctx context.Context) error {
	return reloadWithRetry(ctx, t.Manager.Reload, 3*MinReloadTimeout, func(string, ...any) {})
}
