package chaos

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// rollouts tracks the runs of restart --all in a round with a secret. That command and maintain are the real ones,
// except that the test stands in for systemd (harness/cluster/testdata/unitless.go).
type rollouts struct {
	command  *cluster.Running
	timers   map[*node]*maintainTimer // during a rollout, each host has its own timer
	stopped  map[*node]int            // each host's number of etcd starts when a rollout last stopped it
	restarts int
	complete bool // the last command exited with status 0
}

// startOrInterruptRollout runs restart --all on a host. If the command is already running, it gets SIGINT or SIGKILL
// instead.
func (c *chaos) startOrInterruptRollout(m *node) string {
	if run := c.rollouts.command; run != nil {
		signal := []syscall.Signal{syscall.SIGINT, syscall.SIGKILL}[c.random.IntN(2)]
		_ = syscall.Kill(run.Pid(), signal) // it may have exited
		return fmt.Sprint("sees the rollout command stopped by a signal: ", signal)
	}

	if !m.h.Running() {
		return ""
	}

	if c.rollouts.timers == nil {
		c.rollouts.timers, c.rollouts.stopped = map[*node]*maintainTimer{}, map[*node]int{}
		for _, m := range c.nodes {
			c.rollouts.timers[m] = new(maintainTimer)
		}
	}

	c.rollouts.command, c.rollouts.complete = m.command("restart", "--all"), false
	return "starts a rolling restart"
}

// killMaintain kills a run of maintain, which may be in the middle of its host's step of the rollout.
func (c *chaos) killMaintain(m *node) string {
	t := c.rollouts.timers[m]
	if t == nil || t.run == nil {
		return ""
	}
	_ = t.run.TryKill() // it may have exited
	t.run = nil
	return "maintain killed"
}

// stepRollouts does the work of the timers and of systemd.
func (c *chaos) stepRollouts() {
	c.Helper()
	o := &c.rollouts
	if o.command != nil && !o.command.Running() {
		r := o.command.Wait()
		if strings.Contains(r.Stderr, "panic") || !slices.Contains([]int{0, 75, 78, -1}, r.Code) {
			c.Fatalf("restart --all fails: %s", r)
		}
		c.Logf("restart --all exited with status %d: %s", r.Code, endOf(r.Stderr))
		o.command, o.complete = nil, r.Code == 0
	}

	for m, t := range o.timers {
		if o.command != nil || t.run != nil {
			t.step([]*node{m})
		}
		request := m.h.DataDir + ".tls/restart"
		if _, err := os.Stat(request); err == nil {
			c.stopForRollout(m)
			if err := os.Remove(request); err != nil {
				c.Fatal(err)
			}
		}
	}
}

// stopForRollout restarts a host's etcd, as the rollout has requested. First it checks that the etcds that the rollout
// stopped earlier have started again. The check is skipped if there are spare hosts, because one of them may have
// replaced a stopped member.
func (c *chaos) stopForRollout(m *node) {
	c.Helper()
	for other, starts := range c.rollouts.stopped {
		if other != m && other.starts == starts && len(c.nodes) == c.size {
			c.Fatalf("a rollout stops %s, and %s is still down", m.h.Name, other.h.Name)
		}
	}
	m.reboot()
	c.rollouts.stopped[m] = m.starts
	c.rollouts.restarts++
}

// completeRollout injects faults into a rollout after it has restarted its first host. Running the same command again
// must then complete the rollout.
func (c *chaos) completeRollout() {
	c.Helper()
	o := &c.rollouts
	runAgain := func() {
		if o.command == nil {
			c.startOrInterruptRollout(c.nodes[c.random.IntN(len(c.nodes))])
		}
	}

	before := o.restarts
	if !c.loop(settleTime, func() bool { runAgain(); return o.restarts > before }) {
		c.Fatal("the rollout restarts no host")
	}

	c.during(3 * time.Second)
	c.settle("in the middle of a rollout")
	o.complete = false
	ended := c.loop(settleTime, func() bool {
		if !o.complete {
			runAgain()
		}
		return o.complete
	})

	if !ended {
		c.Fatal("the rollout does not complete")
	}

	for _, m := range c.nodes {
		if _, had := o.stopped[m]; !had && len(c.nodes) == c.size {
			c.Fatalf("the rollout is complete, but %s was not restarted", m.h.Name)
		}
	}

	c.settle(fmt.Sprintf("after %d restarts by rollouts", o.restarts))
}

// resize stores the new size in the cluster. The size that is configured on the hosts does not change.
func (c *chaos) resize() {
	c.Helper()
	var r cluster.Result
	done := c.loop(settleTime, func() bool {
		if members := c.members(); len(members) > 0 {
			r = c.nodes[0].secretGroup.StartElastic(members[c.random.IntN(len(members))], "resize", fmt.Sprint(c.size)).Wait()
			return r.Code == 0
		}
		return false
	})
	if !done {
		c.Fatalf("resize fails: %s", r)
	}
}
