package raftsim

import (
	"iter"
	"slices"
	"time"
)

// clock has the virtual time, and lets one task act at a time. Time passes only while all of
// them wait.
type clock struct {
	now     time.Time
	tasks   []*task
	current *task
	acts    time.Duration // one nanosecond for each
}

// task is what a host, an operator or a client does. It is a coroutine, which costs far less
// than a goroutine that waits for the time.
type task struct {
	resume func() (struct{}, bool)
	wait   func(struct{}) bool
	wakes  time.Time
	holds  func() bool // what it waits for until then, nil for nothing
}

// tick is the time between two heartbeats of etcd. Servers work, and tasks look whether a
// condition holds, once in a tick.
const tick = 100 * time.Millisecond

// Go starts a task. It acts when the present one waits.
func (c *clock) Go(do func()) {
	t := &task{wakes: c.now}
	t.resume, _ = iter.Pull(func(wait func(struct{}) bool) {
		t.wait = wait
		growStack(0)
		do()
	})
	c.tasks = append(c.tasks, t)
}

// growStack makes the stack of a new task large enough for joiner.Run, while it is empty.
// Otherwise it grows in several steps, and each copies all frames.
//
//go:noinline
func growStack(i int) byte {
	if i == 0 {
		return 0 // the frame is there, and need not be cleared
	}
	var room [48 << 10]byte
	return room[i]
}

// await waits until a condition holds, or at most for a time.
func (c *clock) await(limit time.Duration, holds func() bool) {
	c.current.wakes, c.current.holds = c.now.Add(limit), holds
	c.current.wait(struct{}{})
}

// run runs all tasks to their ends, and work in each tick. If that reports that it has nothing
// to do, the ticks until the next act are left out. No condition comes true in them: time alone
// fulfils none.
func (c *clock) run(work func() (idle bool)) {
	idle := false
	for next := c.now; len(c.tasks) > 0; next = next.Add(tick) {
		for first := c.first(); first.wakes.Before(next); first = c.first() {
			c.now, idle = first.wakes, false
			c.act(first)
			if len(c.tasks) == 0 {
				return
			}
		}
		if idle {
			next = next.Add(c.first().wakes.Sub(next).Truncate(tick))
		}
		c.now = next
		idle = !c.actNow(work())
	}
}

// actNow lets those act whose condition holds. It reports whether there is more to do.
func (c *clock) actNow(idle bool) (more bool) {
	more = !idle
	for i := 0; i < len(c.tasks); {
		t := c.tasks[i]
		if t.holds != nil && t.holds() {
			c.act(t)
			more = true
		}
		if i < len(c.tasks) && c.tasks[i] == t { // it has not ended
			i++
		}
	}
	return more
}

// first returns the task that wakes first.
func (c *clock) first() *task {
	first := c.tasks[0]
	for _, t := range c.tasks[1:] {
		if t.wakes.Before(first.wakes) {
			first = t
		}
	}
	return first
}

// act lets a task act until it waits or ends.
func (c *clock) act(t *task) {
	c.acts++
	c.current, t.holds = t, nil
	if _, more := t.resume(); !more {
		c.tasks = slices.DeleteFunc(c.tasks, func(o *task) bool { return o == t })
	}
}

// follow sets the clock of package time, which joiner.Run and contexts read. No two acts have the
// same time there, so that the end of a context never coincides with one.
func (c *clock) follow() { time.Sleep(time.Until(c.now.Add(c.acts))) }
