// Package background runs work that no context can interrupt, such as a read from a pipe or from a stalled disk, so
// that the caller can stop waiting for it.
package background

import (
	"context"
	"iter"
)

// Work is a function that has been started.
type Work[T any] struct{ result chan T }

// Start calls work in a goroutine.
func Start[T any](work func() T) Work[T] {
	w := Work[T]{make(chan T, 1)}
	go func() { w.result <- work() }()
	return w
}

// Await returns the result, and may be called once. If ctx is done first, it abandons the work, which keeps running. So
// the caller must then not use any variable that the work writes.
func (w Work[T]) Await(ctx context.Context) (result T, finished bool) {
	select {
	case result = <-w.result:
		return result, true
	case <-ctx.Done():
		return result, false
	}
}

// InOrder yields work(0) to work(n-1), and computes the next few results meanwhile. If the loop ends early, it abandons
// those.
func InOrder[T any](n, ahead int, work func(i int) T) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		var started []Work[T]
		for i := range n {
			for len(started) < min(i+ahead, n) {
				next := len(started)
				started = append(started, Start(func() T { return work(next) }))
			}
			if !yield(i, <-started[i].result) {
				return
			}
		}
	}
}
