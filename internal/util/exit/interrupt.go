package exit

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/util/background"
)

// RunInterruptibly waits for work that no context can interrupt, such as opening or reading a pipe. There is no time limit,
// because the writer may be asking for a password. If ctx is cancelled first, RunInterruptibly returns NotNow and leaves the
// work running, so the command must then exit.
func RunInterruptibly[T any](ctx context.Context, work func() (T, error)) (T, error) {
	var result, zero T
	err, finished := background.Start(func() (err error) {
		result, err = work()
		return err
	}).Await(ctx)
	if !finished {
		return zero, NotNow(context.Cause(ctx))
	}
	return result, err
}
