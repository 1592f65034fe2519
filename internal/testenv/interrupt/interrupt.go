// Package interrupt tests that a command which has failed, or was killed, at any of its writes can be repeated.
package interrupt

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// Host is a new host for one command.
type Host struct {
	Run func() error
	// State describes all that the command changes, without what differs between two undisturbed hosts.
	State func() string
}

// Point marks a change that is not the write of a file, such as a request to systemd, so that EachWrite interrupts the
// command there too. A file that package atomicfile replaces needs no such mark, because that package calls
// atomicfile.Guard itself.
func Point(name string) error { return atomicfile.Guard(name) }

var faults = map[string]func() error{
	"fails": func() error { return syscall.EIO },
	"killed": func() error {
		runtime.Goexit()
		return nil
	},
}

// EachWrite interrupts the command at each write in turn, repeats it, and compares the host with an undisturbed one. The
// test must not be parallel.
func EachWrite(t *testing.T, newHost func(*testing.T) Host) {
	eachWrite(t, newHost, func(t *testing.T, test func(*testing.T)) { test(t) })
}

// EachWriteInBubble is like EachWrite, in the simulated time of testing/synctest.
func EachWriteInBubble(t *testing.T, newHost func(*testing.T) Host) {
	eachWrite(t, newHost, synctest.Test)
}

func eachWrite(t *testing.T, newHost func(*testing.T) Host, run func(*testing.T, func(*testing.T))) {
	var writes []string
	var want string
	run(t, func(t *testing.T) {
		undisturbed := newHost(t)
		var err error
		if writes, err = runWithFault(undisturbed, 0, nil); err != nil || len(writes) == 0 {
			t.Fatalf("an undisturbed run has written %q: %v", writes, err)
		}
		want = undisturbed.State()
	})

	for i, path := range writes {
		for name, fault := range faults {
			test := func(t *testing.T) {
				h := newHost(t)
				_, _ = runWithFault(h, i+1, fault)

				if err := h.Run(); err != nil {
					t.Fatalf("the repetition fails: %v", err)
				}
				if got := h.State(); got != want {
					t.Errorf("after the write of %s, the host has\n%s\nwant\n%s", path, got, want)
				}
			}
			t.Run(fmt.Sprint(name, i+1), func(t *testing.T) { run(t, test) })
		}
	}
}

// runWithFault calls fault in place of the write with this number, counted from one.
func runWithFault(h Host, number int, fault func() error) (writes []string, err error) {
	usual := atomicfile.Guard
	defer func() { atomicfile.Guard = usual }()
	atomicfile.Guard = func(path string) error {
		writes = append(writes, path)
		if len(writes) == number {
			return fault()
		}
		return nil
	}

	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = h.Run()
	}()
	<-ended

	return writes, err
}

// Files describes the names, modes and contents of all files below a directory.
func Files(t *testing.T, root string) string {
	var b strings.Builder
	err := filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err != nil || info.IsDir() {
			return err
		}

		text, err := os.ReadFile(path)
		fmt.Fprintf(&b, "%s %s %q\n", path, info.Mode(), text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	return strings.ReplaceAll(b.String(), root, "")
}
