package restart

import (
	"context"

	"github.com/sttts/elastic-etcd/joiner"
)

// guardPatroni refuses, or warns of, a restart that would harm an old version of Patroni. Starting an etcd that is
// down is always allowed.
func (r *run) guardPatroni(ctx context.Context) (err error) {
	switch {
	case !r.t.Unit.Up:
	case r.ProtectPatroni:
		_, err = r.h.Patroni().GuardRestart(ctx, joiner.Version{}, false)
	default:
		r.h.Patroni().WarnOfRestart(ctx)
	}
	return err
}
