// Package slots is the queue in which all end-to-end tests on a machine wait for processor time.
//
// elastic-etcd gives etcd two seconds to answer, so tests fail on saturated processors. But most tests mainly wait, so
// many must run at once. Each test therefore takes a slot as large as its recorded load, and the slots together must
// fit the machine. The longest test starts first, so that the run does not end with one test on an idle machine.
package slots

import (
	"fmt"
	"iter"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// A test reports these attributes, in seconds, when it releases its slot. cmd/report adds them up.
const (
	HeldAttr      = "slot-held"
	ProcessorAttr = "slot-processor-time"
)

// slot belongs to a running test.
type slot struct {
	t             *testing.T
	ticket        *lockedFile
	since         time.Time
	processorTime atomic.Int64
}

// held maps the name of a test to its *slot.
var held sync.Map

// Parallel replaces t.Parallel in end-to-end tests. It also waits for a slot, which the test keeps until its cleanup
// has finished. Call it before anything that has a time limit.
func Parallel(t *testing.T) {
	t.Helper()
	// A parent only waits for its parallel subtests. If it kept its slot, parents could occupy the whole machine.
	for name := range withParents(t.Name()) {
		release(name)
	}
	t.Parallel()

	cost, err := costOf(t.Name())
	if err != nil {
		t.Fatalf("read the costs of the tests: %v", err)
	}
	q, err := machineQueue()
	if err != nil {
		t.Fatalf("open the queue of tests: %v", err)
	}
	ticket, err := q.acquire(cost)
	if err != nil {
		t.Fatalf("wait for a slot: %v", err)
	}

	held.Store(t.Name(), &slot{t: t, ticket: ticket, since: time.Now()})
	t.Cleanup(func() { release(t.Name()) })
}

// Charge adds the processor time of a test's programs to the slot in which the test runs.
func Charge(t interface{ Name() string }, used time.Duration) {
	for name := range withParents(t.Name()) {
		if s, ok := held.Load(name); ok {
			s.(*slot).processorTime.Add(int64(used))
			return
		}
	}
}

// CombinedOutput is like cmd.CombinedOutput, for an expensive program. It charges the test's slot, and gives the program
// its own session, so that it does not compete for the share of the processors that the test programs have.
func CombinedOutput(t testing.TB, cmd *exec.Cmd) ([]byte, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.CombinedOutput()
	if state := cmd.ProcessState; state != nil {
		Charge(t, state.UserTime()+state.SystemTime())
	}
	return out, err
}

func release(test string) {
	found, ok := held.LoadAndDelete(test)
	if !ok {
		return
	}

	s := found.(*slot)
	s.ticket.remove()
	s.t.Attr(HeldAttr, fmt.Sprintf("%.2f", time.Since(s.since).Seconds()))
	s.t.Attr(ProcessorAttr, fmt.Sprintf("%.2f", time.Duration(s.processorTime.Load()).Seconds()))
}

// withParents yields the name of a test, and then those of its parents.
func withParents(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for end := len(name); end > 0; end = strings.LastIndex(name[:end], "/") {
			if !yield(name[:end]) {
				return
			}
		}
	}
}
