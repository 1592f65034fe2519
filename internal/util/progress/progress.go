// Package progress shows how far a long task is, on a terminal or in a log.
package progress

import (
	"fmt"
	"time"
)

// Meter shows the progress of long tasks. A nil Meter shows nothing.
type Meter struct {
	every time.Duration
	show  func(line string, elapsed time.Duration)
	clear func()
}

// OnTerminal returns a Meter that keeps replacing one line, and empties it when the task ends. The terminal adds the
// elapsed time itself.
func OnTerminal(replace func(line string)) *Meter {
	show := func(line string, _ time.Duration) { replace(line) }
	return &Meter{every: 250 * time.Millisecond, show: show, clear: func() { replace("") }}
}

// InLog returns a Meter that logs a line every few seconds. A short task logs nothing.
func InLog(log func(line string)) *Meter {
	show := func(line string, elapsed time.Duration) { log(fmt.Sprintf("%s, %s elapsed", line, elapsed)) }
	return &Meter{every: 3 * time.Second, show: show, clear: func() {}}
}

// Task is work on a known number of bytes.
type Task struct {
	What string // such as "saving the snapshot"
	Size int64
	// Done returns the number of bytes processed so far, and is called from another goroutine. If it is nil, the Meter
	// shows the elapsed time.
	Done func() int64
}

// Start shows a task until stop is called.
func (m *Meter) Start(t Task) (stop func()) {
	if m == nil {
		return func() {}
	}

	stopped := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		m.follow(t, stopped)
	}()

	return func() {
		close(stopped)
		<-ended
	}
}

func (m *Meter) follow(t Task, stopped <-chan struct{}) {
	began, tick := time.Now(), time.NewTicker(m.every)
	defer tick.Stop()
	for shown := false; ; shown = true {
		select {
		case now := <-tick.C:
			m.show(t.line(), now.Sub(began).Truncate(time.Second))
		case <-stopped:
			if shown {
				m.clear()
			}
			return
		}
	}
}

func (t Task) line() string {
	const megabyte = 1_000_000
	size := (t.Size + megabyte - 1) / megabyte
	if t.Done == nil || t.Size <= 0 {
		return fmt.Sprintf("%s: %d MB", t.What, size)
	}
	return fmt.Sprintf("%s: %d %% of %d MB", t.What, min(t.Done(), t.Size)*100/t.Size, size)
}
