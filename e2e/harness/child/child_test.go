package child

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
)

// The main thread never exits, so it must not be the one that the test picks.
func init() { runtime.LockOSThread() }

func TestSurvivesThreadOfCaller(t *testing.T) {
	cmd := exec.Command("cat")
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}

	thread := make(chan int, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread exits with this goroutine
		defer func() { thread <- syscall.Gettid() }()
		Start(t, cmd)
	}()

	task := fmt.Sprintf("/proc/self/task/%d", <-thread)
	for _, err := os.Stat(task); err == nil; _, err = os.Stat(task) {
		runtime.Gosched()
	}

	_ = input.Close() // cat exits with 0, unless it has been killed
	if err := cmd.Wait(); err != nil {
		t.Errorf("the child has not survived the thread: %v", err)
	}
}
