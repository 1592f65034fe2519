package exit

import "context"

// RunInterruptibly waits for work that no context can interrupt, such as opening or reading a pipe. There is no time limit,
// because the writer may be asking for a password. If ctx is cancelled first, RunInterruptibly returns NotNow and leaves the
// work running, so the command must then exit.
func RunInterruptibly[T any](ctx context.Context, work func() (T, error)) (T, error) {
	var result, none T
	ended := make(chan error, 1)
	go func() {
		var err error
		result, err = work()
		ended <- err
	}()
	select {
	case err := <-ended:
		return result, err
	case <-ctx.Done():
		return none, NotNow(context.Cause(ctx))
	}
}
