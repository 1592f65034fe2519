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

// orders are the runs of restart --all in a round with a secret. The command and maintain are the
// product's, except that the test takes the place of systemd (harness/cluster/testdata/unitless.go).
type orders struct {
	command  *cluster.Running
	timers   map[*node]*upkeepTimer // while an order lives, each host has its own
	stopped  map[*node]int          // how often the etcd had started that an order has last stopped
	restarts int
	complete bool // the last command has ended with 0
}

// order types restart --all on a host. If the command runs already, it gets Ctrl-C or is killed.
func (c *chaos) order(m *node) string {
	if run := c.orders.command; run != nil {
		signal := []syscall.Signal{syscall.SIGINT, syscall.SIGKILL}[c.random.IntN(2)]
		_ = syscall.Kill(run.Pid(), signal) // it may have ended
		return fmt.Sprint("sees the command of the order end: ", signal)
	}
	if !m.h.Running() {
		return ""
	}
	if c.orders.timers == nil {
		c.orders.timers, c.orders.stopped = map[*node]*upkeepTimer{}, map[*node]int{}
		for _, m := range c.nodes {
			c.orders.timers[m] = new(upkeepTimer)
		}
	}
	c.orders.command, c.orders.complete = m.command("restart", "--all"), false
	return "orders a restart"
}

// killMaintain ends a run that may be in the middle of its turn.
func (c *chaos) killMaintain(m *node) string {
	t := c.orders.timers[m]
	if t == nil || t.run == nil {
		return ""
	}
	_ = t.run.TryKill() // it may have ended
	t.run = nil
	return "maintain killed"
}

// stepOrders does the work of the timers and of systemd.
func (c *chaos) stepOrders() {
	c.Helper()
	o := &c.orders
	if o.command != nil && !o.command.Running() {
		r := o.command.Wait()
		if strings.Contains(r.Stderr, "panic") || !slices.Contains([]int{0, 75, 78, -1}, r.Code) {
			c.Fatalf("restart --all fails: %s", r)
		}
		c.Logf("restart --all ends with %d: %s", r.Code, endOf(r.Stderr))
		o.command, o.complete = nil, r.Code == 0
	}
	for m, t := range o.timers {
		if o.command != nil || t.run != nil {
			t.step([]*node{m})
		}
		request := m.h.DataDir + ".tls/restart"
		if _, err := os.Stat(request); err == nil {
			c.stopForOrder(m)
			if err := os.Remove(request); err != nil {
				c.Fatal(err)
			}
		}
	}
}

// stopForOrder wants that the etcd of the last turn has started again. A spare may have taken its place.
func (c *chaos) stopForOrder(m *node) {
	c.Helper()
	for other, starts := range c.orders.stopped {
		if other != m && other.starts == starts && len(c.nodes) == c.size {
			c.Fatalf("an order stops %s, and %s is still down", m.h.Name, other.h.Name)
		}
	}
	m.reboot()
	c.orders.stopped[m] = m.starts
	c.orders.restarts++
}

// completeOrder lets faults hit an order after its first turn. Then the same command must come to its end.
func (c *chaos) completeOrder() {
	c.Helper()
	o := &c.orders
	typeAgain := func() {
		if o.command == nil {
			c.order(c.nodes[c.random.IntN(len(c.nodes))])
		}
	}
	before := o.restarts
	if !c.loop(settleTime, func() bool { typeAgain(); return o.restarts > before }) {
		c.Fatal("no host gets its turn")
	}
	c.during(3 * time.Second)
	c.settle("in the middle of an order")
	o.complete = false
	ended := c.loop(settleTime, func() bool {
		if !o.complete {
			typeAgain()
		}
		return o.complete
	})
	if !ended {
		c.Fatal("the order does not come to its end")
	}
	for _, m := range c.nodes {
		if _, had := o.stopped[m]; !had && len(c.nodes) == c.size {
			c.Fatalf("the order has ended, and %s had no turn", m.h.Name)
		}
	}
	c.settle(fmt.Sprintf("after %d restarts by orders", o.restarts))
}

// resize sets the size in the cluster. The hosts keep theirs.
func (c *chaos) resize() {
	c.Helper()
	var r cluster.Result
	done := c.loop(settleTime, func() bool {
		if members := c.members(); len(members) > 0 {
			r = c.nodes[0].line.StartElastic(members[c.random.IntN(len(members))], "resize", fmt.Sprint(c.size)).Wait()
			return r.Code == 0
		}
		return false
	})
	if !done {
		c.Fatalf("resize fails: %s", r)
	}
}
