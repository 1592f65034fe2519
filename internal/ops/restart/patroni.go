package restart

import (
	"context"

	"github.com/sttts/elastic-etcd/joiner"
)

// guardPatroni has no objection to the start of an etcd that is down.
func (r *run) guardPatroni(ctx context.Context) (err error) {
	switch {
	case !r.t.Unit.Up:
	case r.ProtectPatroni:
		_, err = r.h.GuardPatroni(ctx, joiner.Version{}, false)
	default:
		r.h.WarnOfPatroni(ctx)
	}
	return err
}
