package rolloutexec

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/joiner"
)

// commandProcess returns a copy of a host to run the command on, the command's context, and a function that sends it
// a signal. SIGHUP cancels the context, like every signal that the command handles. After SIGKILL, none of its
// requests arrives either.
func (w *world) commandProcess(on, signal string) (*fakeHost, context.Context, func()) {
	h := w.host(on)
	process := &fakeHost{w: w, id: h.id, name: h.name, disk: h.disk, keys: oneKey}
	ctx, cancel := context.WithCancel(w.ctx)
	return process, ctx, func() {
		w.change(func() { process.off = signal == "SIGKILL" })
		cancel()
	}
}

// No etcd stops after the command has exited. Running the command again restarts each remaining member once.
func TestCommandExitsAtEachStep(t *testing.T) {
	for _, signal := range []string{"SIGHUP", "SIGKILL"} {
		for _, name := range []string{"b", "c", "a"} {
			for _, step := range []string{stepCheck, stepTurn, stepWait, stepConfirm, stepDown, stepBack} {
				t.Run(fmt.Sprintf("%s as %s %s", signal, name, step), func(t *testing.T) {
					inWorld(t, "abc", func(w *world) { w.endCommandAt(signal, name, step) })
				})
			}
		}
	}
}

func (w *world) endCommandAt(signal, name, step string) {
	process, ctx, end := w.commandProcess("a", signal)
	h, stopped := w.host(name), make(chan string, 1)
	w.change(func() { h.blocked = step == stepWait })
	w.onStep = func(host, reached string) {
		if host == name && reached == step && ctx.Err() == nil {
			end()
			w.change(func() { h.blocked = false; stopped <- strings.Join(w.stopped, "") })
		}
	}

	_, err := process.command(ctx, Options{}, restartTask)
	w.wantError(err, 75, "interrupted")
	w.wantStopped(<-stopped)
	w.restartAll("b", 0)
	w.wantStopped("bca")
	w.change(func() {
		if len(h.errs) > 0 {
			w.Errorf("maintain has failed: %q", h.errs)
		}
	})
}

// A host stops waiting for the restart lock when the command exits, because it would otherwise block the next
// command.
func TestWaitingHostGivesUp(t *testing.T) {
	for _, signal := range []string{"SIGHUP", "SIGKILL"} {
		inWorld(t, "abc", func(w *world) {
			process, ctx, end := w.commandProcess("a", signal)
			b := w.host("b")
			var lastWait time.Time
			w.change(func() { b.blocked = true })
			w.onStep = func(_, step string) {
				if step == stepWait {
					end()
					w.change(func() { // as leader elections do
						lastWait = time.Now()
						if lease := w.keys[rollout.CurrentKey].Lease; signal == "SIGKILL" {
							w.leases[lease] = time.Now().Add(time.Hour)
						}
					})
				}
			}

			_, _ = process.command(ctx, Options{}, restartTask)
			ended := time.Now()
			w.wantStopped("")
			w.change(func() {
				if waited := lastWait.Sub(ended); waited > rollout.OrderTTL+2*rollout.HeartbeatInterval {
					w.Errorf("%s: the host has waited for another %s on the simulated clock", signal, waited)
				}
			})
		})
	}
}

// A command that is briefly unresponsive, for example after Ctrl-Z, grants the permit again, but not forever.
func TestCommandPauses(t *testing.T) {
	for pauses, c := range map[int]struct {
		code    int
		stopped string
	}{1: {0, "bca"}, 100: {75, ""}} {
		inWorld(t, "abc", func(w *world) {
			process, ctx, _ := w.commandProcess("a", "")
			w.onStep = func(_, step string) {
				if step == stepConfirm && pauses > 0 {
					pauses--
					w.change(func() { process.off = true })
					time.AfterFunc(rollout.ConfirmTimeout+time.Second, func() { w.change(func() { process.off = false }) })
				}
			}
			_, err := process.command(ctx, Options{}, restartTask)
			w.wantError(err, c.code)
			w.wantStopped(c.stopped)
		})
	}
}

// logOfCommands returns what the commands log from now on. Read it only while no command is running.
func (w *world) logOfCommands() *strings.Builder {
	var log strings.Builder
	w.log.SetOutput(&log)
	return &log
}

func TestForgottenLock(t *testing.T) {
	for _, holder := range []string{"a", "b"} { // the last host and the first
		inWorld(t, "abc", func(w *world) {
			log, named := w.logOfCommands(), fmt.Sprintf("host %q has the restart lock", holder)
			w.change(func() { w.lock = &joiner.Lock{Member: joiner.ID(holder[0])} })
			_, err := w.host("c").command(w.ctx, Options{DryRun: true}, restartTask)
			w.wantError(err, 75, named, "elastic-etcd hold --release")

			ctx, cancel := context.WithTimeout(w.ctx, time.Second)
			defer cancel()
			_, _ = w.host("c").command(ctx, Options{}, restartTask)
			if !strings.Contains(log.String(), "elastic-etcd hold --release") {
				w.Errorf("after a second, the log is:\n%s", log)
			}

			_, err = w.host("c").command(w.ctx, Options{}, rollout.Task{Verb: rollout.Restart, IfChanged: true})
			w.wantError(err, 0) // no host needs the lock

			w.timeout = 2 * period
			w.restartAll("c", 75, "gave up after 2m0s: "+named, "elastic-etcd hold --release")
			w.wantStopped("")

			time.AfterFunc(period+time.Second, func() { w.change(func() { w.lock = nil }) })
			w.restartAll("c", 0)
			w.wantStopped("bca")
		})
	}
}

func TestTimeoutBoundsTheWaitOfAHost(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		log, c := w.logOfCommands(), w.host("c")
		w.timeout = 2 * period
		w.change(func() { c.blocked = true })
		w.restartAll("a", 75, `host "c" could not stop its etcd within 2m0s: another host defragments its member`)
		if strings.Count(log.String(), "cannot stop its etcd yet: another host defragments") != 1 {
			w.Errorf("the log is:\n%s", log)
		}
		w.change(func() { c.blocked = false })
		w.wantStopped("b")
	})
}

func TestShortTimeoutBlamesNoTimer(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.timeout = 10 * time.Second
		_, err := w.host("a").command(w.ctx, Options{}, restartTask)
		w.wantError(err, 75, "--timeout=10s is too short", "--timeout=1m30s or more")
		if strings.Contains(err.Error(), "timer") {
			w.Errorf("it blames a timer: %v", err)
		}
	})
}
