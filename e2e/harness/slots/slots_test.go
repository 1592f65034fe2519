package slots

import (
	"maps"
	"slices"
	"sync"
	"testing"
	"time"
)

func newTestQueue(t *testing.T, capacity int) *queue {
	t.Helper()
	q, err := openQueue(t.TempDir(), capacity, func() bool { return false })
	if err != nil {
		t.Fatal(err)
	}
	return q
}

// start returns nil if the queue has no room.
func start(t *testing.T, q *queue, load int) *lockedFile {
	t.Helper()
	ticket, err := q.tryStart(load)
	if err != nil {
		t.Fatal(err)
	}
	if ticket != nil {
		t.Cleanup(ticket.remove)
	}
	return ticket
}

func wantLoad(t *testing.T, q *queue, want int) {
	t.Helper()
	got, err := q.load()
	if err != nil {
		t.Fatal(err)
	}
	if got != want {
		t.Errorf("the load is %d, want %d", got, want)
	}
}

// TestParallel has room for one test. It would hang if the parent kept its slot.
func TestParallel(t *testing.T) {
	q := newTestQueue(t, usualCost.Load)
	usual := machineQueue
	machineQueue = func() (*queue, error) { return q, nil }
	t.Cleanup(func() {
		wantLoad(t, q, 0)
		machineQueue = usual
	})

	t.Run("parent", func(t *testing.T) {
		Parallel(t)
		wantLoad(t, q, usualCost.Load)
		t.Run("child", func(t *testing.T) {
			Parallel(t)
			wantLoad(t, q, usualCost.Load)
		})
	})
}

func TestWhatFits(t *testing.T) {
	for name, c := range map[string]struct {
		loads     []int
		saturated bool
		want      int
	}{
		"up to the capacity":              {loads: []int{60, 41, 40, 1}, want: 100},
		"an oversized test, alone":        {loads: []int{150, 1}, want: 150},
		"only one on a saturated machine": {loads: []int{10, 20}, saturated: true, want: 10},
	} {
		t.Run(name, func(t *testing.T) {
			q := newTestQueue(t, 100)
			q.isSaturated = func() bool { return c.saturated }
			for _, load := range c.loads {
				start(t, q, load)
			}
			wantLoad(t, q, c.want)
		})
	}
}

func TestCrashFreesItsTickets(t *testing.T) {
	q := newTestQueue(t, 100)
	start(t, q, 100).unlock()
	first, err := createTicket(q.waiting, "000000-")
	if err != nil {
		t.Fatal(err)
	}
	first.unlock()

	ticket, err := q.acquire(Cost{Load: 70})
	if err != nil {
		t.Fatal(err)
	}
	defer ticket.remove()

	wantLoad(t, q, 70)
}

func TestLongestStartsFirst(t *testing.T) {
	q := newTestQueue(t, 100)
	blocker, err := createTicket(q.waiting, "0")
	if err != nil {
		t.Fatal(err)
	}

	var tests sync.WaitGroup
	started := make(chan int, 3)
	for _, seconds := range []int{20, 300, 5} {
		tests.Go(func() {
			ticket, err := q.acquire(Cost{Seconds: seconds, Load: 100})
			started <- seconds
			if err != nil {
				t.Error(err)
				return
			}
			ticket.remove()
		})
	}

	for line := []string(nil); len(line) < 4 && !t.Failed(); time.Sleep(time.Millisecond) {
		line, _ = ticketsIn(q.waiting)
	}
	blocker.remove()
	tests.Wait()

	if got, want := []int{<-started, <-started, <-started}, []int{300, 20, 5}; !slices.Equal(got, want) {
		t.Errorf("the tests started in the order %v, want %v", got, want)
	}
}

func TestCostsFile(t *testing.T) {
	measured := Costs{"a/b TestLong": {300, 40}, "a TestIdle": {60, 0}, "a TestShort": {2, 90}}
	got, err := parseCosts(measured.String())
	if err != nil {
		t.Fatal(err)
	}
	if want := (Costs{"a/b TestLong": {300, 40}, "a TestIdle": {60, minLoad}}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
