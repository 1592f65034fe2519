package etcdapi

import (
	"context"
	"errors"
	"iter"
	"strings"
	"sync"
)

// askAll calls ask for all questions in parallel, and yields the answers as they arrive. If the caller
// leaves the loop early, it cancels the remaining calls and waits for them.
func askAll[Q, A any](ctx context.Context, questions []Q, ask func(context.Context, Q) A) iter.Seq[A] {
	return func(yield func(A) bool) {
		ctx, cancel := context.WithCancel(ctx)
		answers := make(chan A, len(questions))
		var tasks sync.WaitGroup
		defer tasks.Wait()
		defer cancel()
		for _, q := range questions {
			tasks.Go(func() { answers <- ask(ctx, q) })
		}
		for range questions {
			if !yield(<-answers) {
				return
			}
		}
	}
}

// async starts f in a goroutine, and returns a function that waits for its result.
func async[T any](f func() T) func() T {
	result := make(chan T, 1)
	go func() { result <- f() }()
	return func() T { return <-result }
}

// joinErrors combines several errors on one line.
func joinErrors(errs []error) error {
	texts := make([]string, len(errs))
	for i, err := range errs {
		texts[i] = err.Error()
	}
	return errors.New(strings.Join(texts, "; "))
}
