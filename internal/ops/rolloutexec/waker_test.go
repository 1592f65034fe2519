package rolloutexec

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// wakerReading returns a Waker of cluster c1 with two secrets, whose etcd runs.
func wakerReading(order func() []byte, runMaintain func(context.Context) error) *Waker {
	get := func(context.Context, string) ([]byte, error) { return order(), nil }
	hasNoSpace := func(context.Context) (bool, error) { return false, nil }
	noPeers := func(context.Context) []string { return nil }
	return &Waker{
		EtcdRuns: func() bool { return true },
		Connect: func(context.Context) (*OwnMember, error) {
			return &OwnMember{Cluster: 0xc1, Keys: twoKeys, Get: get, HasNoSpace: hasNoSpace, UnrecordedPeers: noPeers, Close: func() {}}, nil
		},
		RunMaintain: runMaintain,
		IsOutdated:  func() bool { return false },
		Log:         quiet(),
	}
}

func runFor(t *testing.T, w *Waker, d time.Duration) error {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	return w.Run(ctx)
}

// endingMaintain returns a RunMaintain whose first call systemd merges into a run that is about to exit.
func (h *fakeHost) endingMaintain() func(context.Context) error {
	calls := 0
	return func(ctx context.Context) error {
		calls++
		if calls == 1 {
			return nil
		}
		return h.maintain(ctx)
	}
}

func TestOperationWithoutTimers(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		coordinator := w.host("a")
		coordinator.stopTimer()
		coordinator.runMaintain = coordinator.endingMaintain()
		for _, h := range []*fakeHost{w.host("b"), w.host("c")} {
			h.stopTimer()
			order := func() []byte {
				k, _ := fakeStore{h}.Get(w.ctx, rollout.CurrentKey) // fails only at the end of the test
				return k.Value
			}
			w.running.Go(func() { _ = wakerReading(order, h.endingMaintain()).Run(w.ctx) })
		}

		w.restartAll("a", 0)

		w.wantStopped("bca")
	})
}

func TestWakeupsForQuota(t *testing.T) {
	quota := clusterconf.Record{Cluster: 0xc1, Generation: 1, Values: clusterconf.Values{clusterconf.Quota: "8000000000"}}
	for name, c := range map[string]struct {
		stored []byte
		isFull bool
		want   int
	}{
		"full":     {quota.Sign(twoKeys), true, rollout.MaxWakeups},
		"not full": {quota.Sign(twoKeys), false, 0},
		"forged":   {quota.Sign(signed.Keys{"aaaaaaaa": []byte("x")}), true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				starts := 0
				w := wakerReading(func() []byte { return c.stored }, func(context.Context) error { starts++; return nil })
				memberOf(t, w).HasNoSpace = func(context.Context) (bool, error) { return c.isFull, nil }

				if err := runFor(t, w, time.Minute); err != nil {
					t.Fatal(err)
				}

				if starts != c.want {
					t.Errorf("starts of maintain = %d, want %d", starts, c.want)
				}
			})
		})
	}
}

func TestIdleWakerStopsAskingForAlarms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		quota := clusterconf.Record{Cluster: 0xc1, Generation: 1, Values: clusterconf.Values{clusterconf.Quota: "8000000000"}}
		w := wakerReading(func() []byte { return quota.Sign(twoKeys) }, nil)
		requests := 0
		memberOf(t, w).HasNoSpace = func(context.Context) (bool, error) { requests++; return false, nil }

		if err := runFor(t, w, time.Minute); err != nil {
			t.Fatal(err)
		}

		if requests != maxAlarmChecks {
			t.Errorf("requests for the alarms = %d, want %d", requests, maxAlarmChecks)
		}
	})
}

func TestWakeupsForNewMember(t *testing.T) {
	for canRecord, want := range map[bool]int{true: 1, false: rollout.MaxWakeups} {
		synctest.Test(t, func(t *testing.T) {
			starts := 0
			w := wakerReading(func() []byte { return nil }, func(context.Context) error { starts++; return nil })
			memberOf(t, w).UnrecordedPeers = func(context.Context) []string {
				if canRecord && starts > 0 {
					return nil
				}
				return []string{"https://10.0.0.4:2380"}
			}

			if err := runFor(t, w, time.Minute); err != nil {
				t.Fatal(err)
			}

			if starts != want {
				t.Errorf("maintain can record: %t: its starts = %d, want %d", canRecord, starts, want)
			}
		})
	}
}

// memberOf returns the member that all connections of w get from now on.
func memberOf(t *testing.T, w *Waker) *OwnMember {
	member, _ := w.Connect(t.Context())
	w.Connect = func(context.Context) (*OwnMember, error) { return member, nil }
	return member
}

func TestWakeups(t *testing.T) {
	order := func(session, heartbeat int) rollout.Order {
		return rollout.Order{Cluster: 0xc1, Session: fmt.Sprint(session), Heartbeat: heartbeat}
	}

	for name, c := range map[string]struct {
		stored func(read int) []byte
		want   int
	}{
		"no order":              {func(int) []byte { return nil }, 0},
		"garbage":               {func(n int) []byte { return fmt.Append(nil, n) }, 0},
		"forged":                {func(n int) []byte { return order(n, 1).Sign(signed.Keys{"aaaaaaaa": []byte("x")}) }, 0},
		"another cluster":       {func(int) []byte { return rollout.Order{Cluster: 0xc2}.Sign(twoKeys) }, 0},
		"one of two secrets":    {func(int) []byte { return order(1, 1).Sign(oneKey) }, rollout.MaxWakeups},
		"replayed heartbeats":   {func(n int) []byte { return order(1, n).Sign(twoKeys) }, rollout.MaxWakeups},
		"two replayed sessions": {func(n int) []byte { return order(n%2, 1).Sign(twoKeys) }, 2 * rollout.MaxWakeups},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				reads, starts := 0, 0
				w := wakerReading(func() []byte { reads++; return c.stored(reads) }, func(context.Context) error { starts++; return nil })

				if err := runFor(t, w, time.Minute); err != nil {
					t.Fatal(err)
				}

				if starts != c.want {
					t.Errorf("starts of maintain = %d, want %d", starts, c.want)
				}
			})
		})
	}
}

func TestWakerLogins(t *testing.T) {
	for name, c := range map[string]struct {
		etcdRuns    bool
		err         error
		least, most int
	}{
		"one connection":   {true, nil, 1, 1},
		"etcd is down":     {false, nil, 0, 0},
		"a wrong password": {true, errors.New("authentication failed"), 60, 120},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := wakerReading(func() []byte { return nil }, nil)
				w.EtcdRuns = func() bool { return c.etcdRuns }
				logins, connect := 0, w.Connect
				w.Connect = func(ctx context.Context) (*OwnMember, error) {
					logins++
					if c.err != nil {
						return nil, c.err
					}
					return connect(ctx)
				}

				if err := runFor(t, w, time.Hour); err != nil {
					t.Fatal(err)
				}

				if logins < c.least || logins > c.most {
					t.Errorf("logins in an hour = %d, want %d to %d", logins, c.least, c.most)
				}
			})
		})
	}
}

func TestOutdatedWakerExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		w := wakerReading(func() []byte { return nil }, nil)
		w.IsOutdated = func() bool { return time.Since(began) > time.Minute }

		if err := runFor(t, w, time.Hour); !errors.Is(err, ErrOutdated) {
			t.Errorf("Run() = %v, want %v", err, ErrOutdated)
		}
	})
}

func TestReplayDoesNotKeepMaintainBusy(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		for _, h := range w.hosts {
			h.stopTimer()
		}

		checks, writes := 0, 0
		w.onStep = func(string, string) { checks++ }
		replay := func() {
			writes++
			o := rollout.Order{Cluster: w.cluster, Session: "old", Serial: fmt.Sprint(writes % 2), Heartbeat: writes % 2, Task: restartTask}
			w.change(func() { w.put(etcdapi.Key{Name: rollout.CurrentKey, Value: o.Sign(oneKey)}) })
		}

		replay()
		w.running.Go(func() { sleep.Repeat(w.ctx, time.Second, replay) })
		began := time.Now()

		w.wantError(w.host("a").maintain(w.ctx), 0)

		if checks != 1 {
			w.Errorf("checks of a replayed task = %d, want 1", checks)
		}

		if took := time.Since(began); took > 2*rollout.OrderTTL {
			w.Errorf("maintain ran for %s on the simulated clock, want about %s", took, rollout.OrderTTL)
		}
	})
}
