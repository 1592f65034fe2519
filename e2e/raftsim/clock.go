package raftsim

import (
	"iter"
	"slices"
	"time"
)

// clock has the virtual time, and lets one task act at a time. Time passes only while all of
// them wait.
type clock struct {
	start   time.Time
	now     time.Time
	elapsed time.Duration // until now
	tasks   []*task
	current *task
	acts    time.Duration // one nanosecond for each

	work    func() (idle bool) // of a tick
	due     time.Duration      // the next tick
	idle    bool               // nothing has happened in the last one, and since
	polling int                // so many of the last tasks have not looked at their condition in this tick
}

func newClock() *clock {
	now := time.Now()
	return &clock{start: now, now: now}
}

// task is what a host, an operator or a client does. It is a coroutine, which costs far less
// than a goroutine that waits for the time.
type task struct {
	resume func() (struct{}, bool)
	wait   func(struct{}) bool
	wakes  time.Duration
	holds  func() bool // what it waits for until then, nil for nothing
}

// tick is the time between two heartbeats of etcd. Servers work, and tasks look whether a
// condition holds, once in a tick.
const tick = 100 * time.Millisecond

// Go starts a task. It acts when the present one waits.
func (c *clock) Go(do func()) {
	t := &task{wakes: c.elapsed}
	t.resume, _ = iter.Pull(func(wait func(struct{}) bool) {
		t.wait = wait
		growStack(0)
		do()
	})
	c.tasks = append(c.tasks, t)
	if c.polling > 0 {
		c.polling++
	}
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

// await waits until a condition holds, or at most for a time. The task itself lets the time pass:
// it is often the next one to act, and need not give way.
func (c *clock) await(limit time.Duration, holds func() bool) {
	t := c.current
	t.wakes, t.holds = c.elapsed+limit, holds
	if c.choose(); c.current != t {
		t.wait(struct{}{})
	}
}

// run runs all tasks to their ends, and work in each tick. If that reports that it has nothing
// to do, the ticks until the next act are left out. No condition comes true in them: time alone
// fulfils none.
func (c *clock) run(work func() (idle bool)) {
	c.work = work
	for c.choose(); ; {
		t := c.current
		if _, more := t.resume(); more {
			continue
		}
		if c.tasks = slices.DeleteFunc(c.tasks, func(o *task) bool { return o == t }); len(c.tasks) == 0 {
			return
		}
		c.choose()
	}
}

// choose makes the next task the current one.
func (c *clock) choose() {
	t := c.next()
	c.acts++
	c.current, c.idle, t.holds = t, false, nil
}

// next lets the time pass until a task acts, and returns that.
func (c *clock) next() *task {
	for {
		if t := c.poll(); t != nil {
			return t
		}
		first := c.first()
		if first.wakes < c.due {
			c.set(first.wakes)
			return first
		}
		if c.idle {
			c.due += (first.wakes - c.due).Truncate(tick)
		}
		c.set(c.due)
		c.due, c.idle, c.polling = c.due+tick, c.work(), len(c.tasks)
	}
}

func (c *clock) set(elapsed time.Duration) { c.elapsed, c.now = elapsed, c.start.Add(elapsed) }

// poll returns the next task of this tick whose condition holds, or nil.
func (c *clock) poll() *task {
	for c.polling > 0 {
		t := c.tasks[len(c.tasks)-c.polling]
		if c.polling--; t.holds != nil && t.holds() {
			return t
		}
	}
	return nil
}

// first returns the task that wakes first.
func (c *clock) first() *task {
	first := c.tasks[0]
	for _, t := range c.tasks[1:] {
		if t.wakes < first.wakes {
			first = t
		}
	}
	return first
}

// follow sets the clock of package time, which joiner.Run and contexts read. No two acts have the
// same time there, so that the end of a context never coincides with one.
func (c *clock) follow() { time.Sleep(time.Until(c.now.Add(c.acts))) }
