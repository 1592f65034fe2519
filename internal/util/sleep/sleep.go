// Package sleep provides a sleep that a context can cancel, and the polling loops that are built on it.
package sleep

import (
	"context"
	"time"
)

// For waits for d, and reports false if ctx ended first.
func For(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return true
	}
}

// Until calls isDone at once, and again after each pause, until it returns true. If ctx is done before that, Until
// returns its cause. It calls isDone at least once.
func Until(ctx context.Context, pause time.Duration, isDone func() bool) error {
	for !isDone() {
		For(ctx, pause)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// Repeat calls do after each pause, until ctx is done.
func Repeat(ctx context.Context, pause time.Duration, do func()) {
	for For(ctx, pause); ctx.Err() == nil; For(ctx, pause) {
		do()
	}
}
