package slots

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// LoadEnv names the variable that sets how many percent of the processors the slots may add up to.
const LoadEnv = "ELASTIC_ETCD_TEST_LOAD"

// usualLoad leaves room for the peaks of a test, and for the test programs themselves, whose time is not recorded.
const usualLoad = "90"

const pollInterval = 100 * time.Millisecond

// queue is shared by processes, because go test starts one for each suite. Each test locks a file, its ticket, first in
// the directory waiting and then in running. The kernel releases the locks of a process that crashes.
type queue struct {
	waiting, running string
	capacity         int // in percent of one processor
	// isSaturated covers what the recorded loads cannot: slower processors, and other work on the machine.
	isSaturated func() bool
}

// machineQueue is the same for all checkouts of a user. It ignores TMPDIR, which each suite changes.
var machineQueue = sync.OnceValues(func() (*queue, error) {
	setting := cmp.Or(os.Getenv(LoadEnv), usualLoad)
	load, err := strconv.Atoi(setting)
	if err != nil || load < 1 {
		return nil, fmt.Errorf("%s is %q, but must be a positive number", LoadEnv, setting)
	}

	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	return openQueue(filepath.Join(cache, "elastic-etcd-tests"), load*runtime.GOMAXPROCS(0), processorsAreSaturated)
})

func openQueue(dir string, capacity int, isSaturated func() bool) (*queue, error) {
	q := &queue{
		waiting:     filepath.Join(dir, "waiting"),
		running:     filepath.Join(dir, "running"),
		capacity:    capacity,
		isSaturated: isSaturated,
	}
	return q, errors.Join(os.MkdirAll(q.waiting, 0o755), os.MkdirAll(q.running, 0o755))
}

// acquire waits until no longer test is waiting, and this one fits. Only the first in line polls. Each of the hundreds
// of others sleeps on the lock of the ticket ahead of it.
func (q *queue) acquire(cost Cost) (*lockedFile, error) {
	const longest = 999999 // the names of longer tests sort first
	place, err := createTicket(q.waiting, fmt.Sprintf("%06d-%d-", longest-cost.Seconds, time.Now().UnixNano()))
	if err != nil {
		return nil, err
	}
	defer place.remove()

	for {
		line, err := ticketsIn(q.waiting)
		if err != nil {
			return nil, err
		}
		if i := slices.Index(line, place.path); i > 0 {
			removeIfReleased(line[i-1], syscall.LOCK_SH)
			continue
		}

		ticket, err := q.tryStart(cost.Load)
		if ticket != nil || err != nil {
			return ticket, err
		}
		time.Sleep(pollInterval)
	}
}

// tryStart returns nil if there is no room. A test that exceeds the capacity runs alone.
func (q *queue) tryStart(load int) (*lockedFile, error) {
	// Two tests can get here at once, if a longer one has just taken the first place.
	guard, err := lock(q.running, syscall.LOCK_EX)
	if err != nil {
		return nil, err
	}
	defer guard.unlock()

	used, err := q.load()
	if err != nil {
		return nil, err
	}

	isFull := used > 0 && (used+load > q.capacity || q.isSaturated())
	if isFull {
		return nil, nil
	}
	return createTicket(q.running, fmt.Sprintf("%d-", load))
}

// load returns the sum of the slots that are taken.
func (q *queue) load() (sum int, err error) {
	tickets, err := ticketsIn(q.running)
	for _, path := range tickets {
		isGone := removeIfReleased(path, syscall.LOCK_SH|syscall.LOCK_NB)
		if isGone {
			continue
		}

		var load int
		if _, err := fmt.Sscanf(filepath.Base(path), "%d-", &load); err != nil {
			return 0, fmt.Errorf("%s is no ticket: %w", path, err)
		}
		sum += load
	}

	return sum, err
}
