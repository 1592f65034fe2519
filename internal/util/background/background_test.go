package background

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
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

func TestInOrderWorksAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var got []int
		for _, result := range InOrder(6, 3, func(i int) int {
			time.Sleep(time.Duration(3-i%3) * time.Second)
			return 10 * i
		}) {
			got = append(got, result)
		}

		if want := []int{0, 10, 20, 30, 40, 50}; !slices.Equal(got, want) || time.Since(began) != 6*time.Second {
			t.Errorf("got %v after %s, want %v after 6s", got, time.Since(began), want)
		}
	})
}
