package cluster

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"sync"
)

// Script runs f like a test, but in an ordinary program. It runs the cleanups when f returns, when f fails, or when the
// context is done (Ctrl-C).
func Script(ctx context.Context, out io.Writer, f func(T)) error {
	s := &script{out: out}
	done := make(chan struct{})
	go func() {
		defer close(done)
		f(s)
	}()

	var err error
	select {
	case <-done:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}

	s.cleanUp()
	if err != nil {
		return err
	}

	return s.failure()
}

type script struct {
	out      io.Writer
	mu       sync.Mutex
	ended    bool
	cleanups []func()
	err      error
}

func (s *script) Helper() {}

func (s *script) Logf(format string, args ...any) {
	fmt.Fprintf(s.out, format+"\n", args...)
}

// Fatalf keeps only the first failure. Failures after an interruption are consequences
// of the cleanup.
func (s *script) Fatalf(format string, args ...any) {
	s.mu.Lock()
	if s.err == nil {
		s.err = fmt.Errorf(format, args...)
	}
	s.mu.Unlock()
	runtime.Goexit()
}

func (s *script) Failed() bool { return s.failure() != nil }

func (s *script) failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// Cleanup registers f. If the script has already ended, it runs f at once.
func (s *script) Cleanup(f func()) {
	s.mu.Lock()
	ended := s.ended
	if !ended {
		s.cleanups = append(s.cleanups, f)
	}
	s.mu.Unlock()
	if ended {
		f()
	}
}

func (s *script) cleanUp() {
	s.mu.Lock()
	s.ended = true
	cleanups := s.cleanups
	s.mu.Unlock()
	for _, f := range slices.Backward(cleanups) {
		f()
	}
}

func (s *script) TempDir() string {
	dir, err := os.MkdirTemp("", "elastic-etcd-")
	if err != nil {
		s.Fatalf("create temporary directory: %w", err)
	}
	s.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
