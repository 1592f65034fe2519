package raftsim

import (
	"iter"
	"slices"
	"time"
)

// clock keeps the virtual time, and runs one task at a time. Time advances only while all tasks are waiting.
type clock struct {
	start   time.Time
	now     time.Time
	elapsed time.Duration // from start to now
	tasks   []*task
	current *task
	skew    time.Duration // one nanosecond for each time that a task was resumed; see syncTime

	onTick   func() (idle bool) // called once in each tick
	nextTick time.Duration      // when the next tick is due
	idle     bool               // nothing happened in the last tick, and no task has run since
	unpolled int                // how many tasks at the end of the list have yet to check their condition in this tick
}

func newClock() *clock {
	now := time.Now()
	return &clock{start: now, now: now}
}

// task runs a host, an operator or a client. It is a coroutine, which costs far less than a goroutine that sleeps.
type task struct {
	resume    func() (struct{}, bool)
	yield     func(struct{}) bool
	wakesAt   time.Duration
	condition func() bool // wakes the task before wakesAt; nil if there is none
}

// tick is etcd's heartbeat interval. Once in each tick, the servers do their work and the waiting tasks check their
// conditions.
const tick = 100 * time.Millisecond

// Go starts a task. The task does not run until the current one waits.
func (c *clock) Go(do func()) {
	t := &task{wakesAt: c.elapsed}
	t.resume, _ = iter.Pull(func(wait func(struct{}) bool) {
		t.yield = wait
		growStack(0)
		do()
	})
	c.tasks = append(c.tasks, t)
	if c.unpolled > 0 {
		c.unpolled++
	}
}

// growStack makes the stack of a new task large enough for joiner.Run while the stack is still empty. Otherwise it
// would grow in several steps, each of which copies all frames.
//
//go:noinline
func growStack(i int) byte {
	if i == 0 {
		return 0 // the stack has already grown for this frame, and returning early avoids clearing the array
	}
	var room [48 << 10]byte
	return room[i]
}

// await waits until the condition holds, but no longer than the limit. The calling task advances the time itself,
// because it is often the next one to run, and then no switch is needed.
func (c *clock) await(limit time.Duration, holds func() bool) {
	t := c.current
	t.wakesAt = c.elapsed + limit
	t.condition = holds
	c.schedule()
	if c.current != t {
		t.yield(struct{}{})
	}
}

// run runs all tasks to completion, and calls work in each tick. If work reports that it has nothing to do, the ticks
// until the next task wakes up are skipped. This is safe because no condition becomes true merely because time
// passes.
func (c *clock) run(work func() (idle bool)) {
	c.onTick = work
	for c.schedule(); ; {
		t := c.current
		if _, more := t.resume(); more {
			continue
		}
		c.tasks = slices.DeleteFunc(c.tasks, func(o *task) bool { return o == t })
		if len(c.tasks) == 0 {
			return
		}
		c.schedule()
	}
}

// schedule makes the task that runs next the current one.
func (c *clock) schedule() {
	t := c.next()
	c.skew++
	c.current = t
	c.idle = false
	t.condition = nil
}

// next advances the time until a task can run, and returns that task.
func (c *clock) next() *task {
	for {
		if t := c.poll(); t != nil {
			return t
		}
		first := c.firstToWake()
		if first.wakesAt < c.nextTick {
			c.set(first.wakesAt)
			return first
		}
		if c.idle {
			c.nextTick += (first.wakesAt - c.nextTick).Truncate(tick)
		}
		c.set(c.nextTick)
		c.nextTick, c.idle, c.unpolled = c.nextTick+tick, c.onTick(), len(c.tasks)
	}
}

func (c *clock) set(elapsed time.Duration) { c.elapsed, c.now = elapsed, c.start.Add(elapsed) }

// poll returns the next task whose condition holds, among those not yet polled in this tick, or nil.
func (c *clock) poll() *task {
	for c.unpolled > 0 {
		t := c.tasks[len(c.tasks)-c.unpolled]
		c.unpolled--
		if t.condition != nil && t.condition() {
			return t
		}
	}
	return nil
}

// firstToWake returns the task with the earliest wake-up time.
func (c *clock) firstToWake() *task {
	first := c.tasks[0]
	for _, t := range c.tasks[1:] {
		if t.wakesAt < first.wakesAt {
			first = t
		}
	}
	return first
}

// syncTime advances the clock of package time, which joiner.Run and contexts read, to the virtual time. That clock is
// fake too, because histories run under testing/synctest. The skew gives each resumption of a task a time of its own,
// so that a context never expires at the very moment at which a task runs.
func (c *clock) syncTime() { time.Sleep(time.Until(c.now.Add(c.skew))) }
