package sleep

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestUntil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		isThirdCall := func() bool {
			calls++
			return calls == 3
		}

		start := time.Now()
		if err := Until(t.Context(), time.Second, isThirdCall); err != nil || time.Since(start) != 2*time.Second {
			t.Errorf("returned %v after %s, want nil after two pauses", err, time.Since(start))
		}

		cause := errors.New("interrupted")
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(cause)
		calls = 0
		if err := Until(ctx, 0, isThirdCall); !errors.Is(err, cause) || calls != 1 {
			t.Errorf("returned %v after %d calls, want the cause after one", err, calls)
		}
	})
}

func TestRepeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		start := time.Now()
		var calls []time.Duration
		Repeat(ctx, time.Second, func() { calls = append(calls, time.Since(start)) })
		if want := []time.Duration{time.Second, 2 * time.Second}; !slices.Equal(calls, want) {
			t.Errorf("called after %v, want %v", calls, want)
		}
	})
}
