package restart

import (
	"context"
	"errors"

	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Confirmation says who must agree immediately before etcd stops. In a rolling operation, that is the coordinator,
// because no further member may stop once its command has exited. The zero value is invalid, so that a caller which
// forgets to pass a confirmation on gets an error instead of an unconfirmed restart.
type Confirmation struct {
	isLocal        bool
	askCoordinator func(context.Context) error
}

// Local returns the confirmation of a restart that is not part of a rolling operation. It asks nobody.
func Local() Confirmation { return Confirmation{isLocal: true} }

// ByCoordinator returns the confirmation of a step in a rolling operation. ask returns nil if etcd may stop.
func ByCoordinator(ask func(context.Context) error) Confirmation {
	return Confirmation{askCoordinator: ask}
}

var errNoConfirmation = exit.Unexpected(errors.New("etcd is not restarted, because of a bug in elastic-etcd: " +
	"the restart is not local, and has no coordinator to confirm it"))

func (c Confirmation) isMissing() bool { return !c.isLocal && c.askCoordinator == nil }

// Await returns nil once etcd may stop.
func (c Confirmation) Await(ctx context.Context) error {
	switch {
	case c.isMissing():
		return errNoConfirmation
	case c.isLocal:
		return nil
	}
	return c.askCoordinator(ctx)
}
