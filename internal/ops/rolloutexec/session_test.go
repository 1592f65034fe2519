package rolloutexec

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func textOf(r Result) string { return screen.Pipe.Render(RestartResult{r}) }

// Only the first step waits for the timers. A finished operation leaves no state, so the next one starts from
// scratch.
func TestRestartAll(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		began := time.Now()
		result := w.restartAll("b", 0)
		if took := time.Since(began); took > period+3*(restartTime+time.Second) {
			w.Errorf("it took %s on the simulated clock", took)
		}

		if text := textOf(result); !result.Complete || strings.Count(text, "done in 3.") != 3 {
			w.Errorf("the result is\n%s", text)
		}

		w.wantStopped("bca")
		w.restartAll("b", 0)
		w.wantStopped("bcabca")
		if left, _ := (fakeStore{w.host("a")}).List(w.ctx, rollout.Prefix); len(left) > 0 {
			w.Errorf("keys are left: %v", left)
		}
	})
}

func TestNothingIsWrittenWithoutAnOperation(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		var before int64
		w.change(func() { before = w.revision; delete(w.keys, hostinfo.Key('c')) })
		result, err := w.host("a").command(w.ctx, Options{DryRun: true}, restartTask)
		want := []string{
			"Would restart, one host at a time:",
			"b planned 62",
			"c planned: " + rollout.NoHostInfo + " 63",
			"a planned (leader) 61",
			"Nothing was changed. A dry run checks only this host, and a real run all hosts.",
		}
		got := textOf(result)
		if err != nil || !slices.Equal(strings.Fields(got), strings.Fields(strings.Join(want, " "))) {
			w.Errorf("got the error %v and\n%swant\n%s", err, got, strings.Join(want, "\n"))
		}

		w.wantStopped("")
		w.change(func() {
			if w.revision != before {
				w.Error("the dry run or an idle host has written")
			}
		})
	})
}

func TestSequence(t *testing.T) {
	inWorld(t, "abcd", func(w *world) {
		b, d := w.host("b"), w.host("d")
		w.change(func() { d.learner, b.during = true, func() { w.change(func() { w.leader = "c" }) } })
		w.restartAll("a", 0)
		w.wantStopped("dbac")
	})
}

func TestIfChanged(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		c := w.host("c")
		w.change(func() { c.changed = true })
		_, err := c.command(w.ctx, Options{}, rollout.Task{Verb: rollout.Restart, IfChanged: true})
		w.wantError(err, 0)
		w.wantStopped("c")
	})
}

// Each of these faults stops the operation before any member stops. Once it is fixed, the same command succeeds.
func TestFaultsBeforeTheFirstPermit(t *testing.T) {
	for name, c := range map[string]struct {
		fault  func(w *world, c *fakeHost)
		code   int
		says   string
		within time.Duration
	}{
		"down":          {func(_ *world, c *fakeHost) { c.down = true }, 75, `the etcd of host "c" is down`, 6 * time.Second},
		"no timer":      {func(_ *world, c *fakeHost) { c.stopTimer() }, 75, `host "c" has not answered within 1m30s: either its maintenance timer is stopped`, 2 * period},
		"too old":       {func(w *world, c *fakeHost) { c.stopTimer(); delete(w.keys, hostinfo.Key('c')) }, 75, `host "c" has not answered within 1m30s: its maintenance timer has not run yet, or its elastic-etcd is too old`, 2 * period},
		"unable":        {func(_ *world, c *fakeHost) { c.unable = errors.New("no room\x1b") }, 78, `host "c" cannot restart: no room\x1b`, period},
		"more secrets":  {func(_ *world, c *fakeHost) { c.keys = twoKeys }, 78, `host "c" cannot restart: that host ignores the request, because it is not signed with the secret bbbbbbbb`, period},
		"other secrets": {func(_ *world, c *fakeHost) { c.keys = signed.Keys{"cccccccc": nil} }, 78, `host "c" cannot restart: its report is invalid, because it is not signed with the secret aaaaaaaa, but only with cccccccc`, period},
		"NOSPACE":       {func(w *world, _ *fakeHost) { w.alarms = []string{"NOSPACE"} }, 78, "elastic-etcd config set quota-backend-bytes=", 0},
		"two voters":    {func(_ *world, c *fakeHost) { c.learner = true }, 78, "pass --yes", 0},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, "abc", func(w *world) {
				h, began := w.host("c"), time.Now()
				w.change(func() { c.fault(w, h) })
				w.restartAll("a", c.code, c.says)
				if took := time.Since(began); took > c.within {
					w.Errorf("the message came after %s on the simulated clock", took)
				}
				w.wantStopped("")
				h.stopTimer()
				w.change(func() { h.down, h.unable, h.keys, h.learner, w.alarms = false, nil, oneKey, false, nil })
				h.startTimer()
				w.restartAll("a", 0)
				w.wantStopped("bca")
			})
		})
	}
}

// The command resumes where it stopped, unless that was long ago, or a host or the membership has changed.
func TestFailedStart(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(w *world)
		stopped   string
	}{
		"at once":        {func(*world) {}, "bccda"},
		"a day later":    {func(*world) { time.Sleep(24 * time.Hour) }, "bcbcda"},
		"b has changed":  {func(w *world) { b := w.host("b"); w.change(func() { b.changed = true }) }, "bcbcda"},
		"after a loss":   {func(w *world) { w.change(func() { w.hosts[3].stopTimer(); w.hosts = w.hosts[:3] }) }, "bcbca"},
		"after restores": {func(w *world) { w.change(func() { w.cluster++ }) }, "bcbcda"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, "abcd", func(w *world) {
				h := w.host("c")
				w.change(func() { h.fails = errors.New("port in use") })
				w.restartAll("a", 78, `host "c" has failed: port in use`)
				w.wantStopped("bc")
				w.restartAll("a", 75, `the etcd of host "c" is down`)
				w.change(func() { h.fails, h.down = nil, false })
				c.meanwhile(w)
				w.restartAll("b", 0)
				w.wantStopped(c.stopped)
			})
		})
	}
}

func TestSecondOperation(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		first, err := w.host("a").begin(w.ctx, Options{})
		w.wantError(err, 0)
		w.restartAll("b", 75, `another rolling operation is in progress: "restart --all", started from host "a"`)
		w.wantError(first.CheckAll(w.ctx, restartTask), 0)
		w.wantStopped("")
		began := time.Now()
		w.wantError(first.Run(w.ctx, restartTask), 0)
		if took := time.Since(began); took > 3*(restartTime+time.Second) {
			w.Errorf("the hosts have not stayed: a later operation took %s on the simulated clock", took)
		}
		first.End(w.ctx, nil)
		w.wantStopped("bca")
	})
}

func TestInterrupt(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		ctx, interrupt := context.WithCancel(w.ctx)
		b := w.host("b")
		w.change(func() { b.during = interrupt })
		_, err := b.command(ctx, Options{}, restartTask)
		w.wantError(err, 75, `interrupted: host "b" finishes its step`)
		w.wantStopped("b")
		if text := textOf(w.restartAll("c", 0)); !strings.Contains(text, "b  done earlier   62  it was already done") {
			w.Errorf("the result is\n%s", text)
		}
		w.wantStopped("bca")
	})
}

func TestPowerCutOfTheCoordinatingHost(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		ctx, kill := context.WithCancel(w.ctx)
		a, b := w.host("a"), w.host("b")
		var powerOn func()
		w.change(func() { b.during = func() { powerOn = a.cutPower(); kill() } })
		_, _ = a.command(ctx, Options{}, restartTask)
		time.Sleep(5 * time.Second)
		powerOn()
		w.change(func() { w.leases[w.keys[rollout.CurrentKey].Lease] = time.Now().Add(time.Hour) }) // as leader elections do
		w.restartAll("c", 0)
		w.wantStopped("bca")
	})
}

func TestPowerCutDuringAStep(t *testing.T) {
	for off, c := range map[time.Duration]struct {
		code int
		says string
	}{
		10 * time.Second: {78, `host "c" has failed: it was interrupted during its step`},
		3 * time.Minute:  {75, `host "c" began its step, and then sent no report for 1m30s`},
	} {
		inWorld(t, "abc", func(w *world) {
			h := w.host("c")
			w.change(func() { h.during = func() { time.AfterFunc(off, h.cutPower()) } })
			w.restartAll("a", c.code, c.says)
			w.wantStopped("bc")
			w.restartAll("a", 0)
			w.wantStopped("bcca")
		})
	}
}

func TestLongStep(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		b := w.host("b")
		w.change(func() { b.slow = 2 * rollout.ReportTimeout })
		w.restartAll("a", 0)
		w.wantStopped("bca")
	})
}

func TestHostGoesAwayAfterItWasReady(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		b, c := w.host("b"), w.host("c")
		w.change(func() { b.during = c.stopTimer })
		w.restartAll("a", 75, `host "c" was ready, but did not begin`)
		w.wantStopped("b")
	})
}

// The lease expires while there is no quorum, and the command then acquires its key again.
func TestOutage(t *testing.T) {
	for names, stopped := range map[string]string{"a": "a", "ab": "ba"} {
		inWorld(t, names, func(w *world) {
			h := w.host(stopped[:1])
			w.change(func() { h.slow = 2 * rollout.OrderTTL })
			_, err := h.command(w.ctx, Options{Yes: true}, restartTask)
			w.wantError(err, 0)
			w.wantStopped(stopped)

			w.change(func() { h.fails = errors.New("port in use") })
			_, err = h.command(w.ctx, Options{Yes: true}, restartTask)
			w.wantError(err, 78, `host "`+h.name+`" has failed: port in use`)
			w.change(func() { h.down = false })
		})
	}
}

func TestOutageThatLasts(t *testing.T) {
	inWorld(t, "ab", func(w *world) {
		b := w.host("b")
		w.change(func() { b.fails = errors.New("port in use") })
		_, err := w.host("a").command(w.ctx, Options{Yes: true}, restartTask)
		w.wantError(err, 75, `no quorum for 5m0s, which began when host "b" was asked to proceed`)
		w.wantStopped("b")
	})
}

func TestMembersChange(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		b := w.host("b")
		w.change(func() { b.during = func() { w.add("d") } })
		w.restartAll("a", 0)
		w.wantStopped("bcda")
		w.change(func() {
			b.during = func() { w.change(func() { w.hosts = slices.Delete(w.hosts, 3, 4) }) }
		})
		w.restartAll("a", 75, `host "d" left the cluster during this rolling operation`)
		w.wantStopped("bcdab")
	})
}

// The keys are copied while a host has the permit, and later put back with a long lease, as a restore, a recovery or
// someone with the admin's certificate could do. No host acts on them, even if it has lost its record.
func TestReplay(t *testing.T) {
	for _, restored := range []bool{false, true} {
		inWorld(t, "abc", func(w *world) {
			var copied map[string]etcdapi.Key
			b := w.host("b")
			w.change(func() { b.during = func() { w.change(func() { copied = maps.Clone(w.keys) }) } })
			w.restartAll("a", 0)
			w.wantStopped("bca")
			if err := b.disk.Save(rollout.Record{}); err != nil {
				w.Fatal(err)
			}

			w.change(func() {
				w.keys, w.leases[copied[rollout.CurrentKey].Lease] = copied, time.Now().Add(time.Hour)
				if restored {
					w.cluster++
				}
			})

			w.wantStopped("bca")
			w.change(func() {
				if said := strings.Contains(strings.Join(b.errs, ""), "it is for cluster c1"); said != restored {
					w.Errorf("restored: %v, and maintain says %q", restored, b.errs)
				}
			})
		})
	}
}

// Someone who has stolen the old secret cannot make a host act, not even a run of maintain that started before the
// new secret was added to the file.
func TestStolenSecret(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		thief, err := w.host("a").begin(w.ctx, Options{})
		w.wantError(err, 0)
		time.Sleep(2 * period)
		b := w.host("b")
		w.change(func() { b.keys = twoKeys })
		w.wantError(thief.Run(w.ctx, restartTask), 78, `host "b" cannot restart`, "not signed with the secret bbbbbbbb")
		thief.End(w.ctx, nil)
		w.wantStopped("")
		w.change(func() {
			if len(b.errs) == 0 || !strings.Contains(b.errs[0], "this host does nothing") {
				w.Errorf("maintain says %q", b.errs)
			}
		})
	})
}

// If maintain is run manually while the timer's run is active, only one of them acts.
func TestTwoRunsOnOneHost(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		b := w.host("b")
		w.change(func() { b.during = func() { w.wantError(b.maintain(w.ctx), 0) } })
		w.restartAll("a", 0)
		w.wantStopped("bca")
	})
}
