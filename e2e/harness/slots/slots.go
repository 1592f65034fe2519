// Package slots limits how many tests run simultaneously across all suites.
//
// go test runs each suite in its own process, and -parallel only limits the tests within one process. The
// Makefile therefore starts all suites together, and sets CountEnv. A test then runs only while it holds
// one of that many file locks. The kernel releases the locks of a process that crashes.
//
// A free slot goes to a random waiting suite. This mixes tests that mostly wait, such as those on booted
// hosts, with tests that keep the processors busy.
package slots

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/repo"
)

// CountEnv names the variable that sets the number of slots. Without it, only -parallel limits the tests.
const CountEnv = "ELASTIC_ETCD_TEST_SLOTS"

// WaitedFormat is the message that a test logs after it has waited. go test counts the wait as part of
// the test's duration, and cmd/report subtracts it.
const WaitedFormat = "waited %f seconds for a slot"

// maxPause is the longest pause between two attempts of one process.
const maxPause = 500 * time.Millisecond

// polling is held by the one test of this process that looks for a free slot. Hundreds of others may be waiting.
var polling sync.Mutex

// held maps the name of each test that has a slot to the locked *os.File.
var held sync.Map

// Parallel replaces t.Parallel in end-to-end tests. It also waits for a free slot, which the test keeps
// until its cleanup has finished. Call it before anything that has a time limit.
func Parallel(t *testing.T) {
	t.Helper()
	// A parent only waits for its parallel subtests. If it kept its slot, parents could occupy all slots.
	for name := t.Name(); strings.Contains(name, "/"); {
		name = name[:strings.LastIndex(name, "/")]
		release(name)
	}

	t.Parallel()
	setting := os.Getenv(CountEnv)
	if setting == "" {
		return
	}

	count, err := strconv.Atoi(setting)
	if err != nil || count < 1 {
		t.Fatalf("%s is %q, but must be a positive number", CountEnv, setting)
	}

	start := time.Now()
	slot, err := acquire(count)
	if err != nil {
		t.Fatalf("wait for a slot: %v", err)
	}

	held.Store(t.Name(), slot)
	t.Cleanup(func() { release(t.Name()) })
	t.Logf(WaitedFormat, time.Since(start).Seconds())
}

// Exclusive runs f while no other process runs a function with the same name. Use it for expensive
// builds, so that later suites find the result in Go's build cache.
func Exclusive(name string, f func() error) error {
	file, err := lock(name, syscall.LOCK_EX)
	if err != nil {
		return err
	}
	defer unlock(file)
	return f()
}

func acquire(count int) (*os.File, error) {
	polling.Lock()
	defer polling.Unlock()
	for {
		time.Sleep(rand.N(maxPause)) // comes first, or a suite would keep each slot that one of its tests releases
		slot, err := tryAcquire(count)
		if slot != nil || err != nil {
			return slot, err
		}
	}
}

// tryAcquire returns a free slot, or nil if all count slots are taken.
func tryAcquire(count int) (*os.File, error) {
	for i := range count {
		slot, err := lock(fmt.Sprint("slot-", i), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return slot, err
		}
	}
	return nil, nil
}

func release(test string) {
	if slot, ok := held.LoadAndDelete(test); ok {
		unlock(slot.(*os.File))
	}
}

// lockDir returns the directory of the lock files, which all suites of one checkout share.
var lockDir = sync.OnceValues(func() (string, error) {
	dir := repo.Path("bin/locks")
	return dir, os.MkdirAll(dir, 0o755)
})

// lock opens and locks a file in lockDir.
func lock(name string, how int) (*os.File, error) {
	dir, err := lockDir()
	if err != nil {
		return nil, err
	}

	file, err := os.OpenFile(filepath.Join(dir, name), os.O_RDONLY|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}

	if err := syscall.Flock(int(file.Fd()), how); err != nil {
		file.Close()
		return nil, fmt.Errorf("lock %s: %w", file.Name(), err)
	}

	return file, nil
}

// unlock does not rely on closing the file, because a child process shares the lock between its fork and its exec.
func unlock(file *os.File) {
	_ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN)
	file.Close()
}
