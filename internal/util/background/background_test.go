package background

import (
	"context"
	"testing"
)

func TestAwait(t *testing.T) {
	if got, finished := Start(func() int { return 7 }).Await(t.Context()); got != 7 || !finished {
		t.Errorf("got %d, finished: %t", got, finished)
	}

	hangs := make(chan int)
	defer close(hangs)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, finished := Start(func() int { return <-hangs }).Await(ctx); finished {
		t.Error("work that hangs counts as finished")
	}
}
