package progress

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pass lets virtual time go by.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestInLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		var done atomic.Int64
		m := InLog(func(line string) { lines = append(lines, line) })

		stop := m.Start(Task{What: "short", Size: 1})
		pass(time.Second)
		stop()

		stop = m.Start(Task{What: "saving", Size: 200e6, Done: done.Load})
		for _, n := range []int64{50e6, 300e6} { // the file may outgrow the estimate
			done.Store(n)
			pass(3 * time.Second)
		}

		stop()

		stop = m.Start(Task{What: "checking", Size: 200e6})
		pass(3 * time.Second)
		stop()
		pass(time.Minute)

		want := []string{"saving: 25 % of 200 MB, 3s elapsed", "saving: 100 % of 200 MB, 6s elapsed", "checking: 200 MB, 3s elapsed"}
		if !slices.Equal(lines, want) {
			t.Errorf("logged %q, want %q", lines, want)
		}
	})
}

func TestOnTerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		m := OnTerminal(func(line string) { lines = append(lines, line) })

		stop := m.Start(Task{What: "saving", Size: 2e6, Done: func() int64 { return 1e6 }})
		pass(300 * time.Millisecond)
		stop()

		if want := []string{"saving: 50 % of 2 MB", ""}; !slices.Equal(lines, want) {
			t.Errorf("showed %q, want %q", lines, want)
		}
	})
}
