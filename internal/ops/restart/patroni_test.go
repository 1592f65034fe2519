package restart

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// withDefect gives this host's member the defect stop-fails-requests, and adds a Patroni that has renewed its leader
// key this long ago.
func withDefect(t *testing.T, w *hosttest.World, sinceRenewal time.Duration) *hosttest.Patroni {
	w.Member(1).Details.Version = "3.5.16"
	p := w.AddPatroni(t, "4.1.5")
	p.Elected = time.Now().Add(-sinceRenewal)
	return p
}

func TestOldEtcdStopsBetweenRenewals(t *testing.T) {
	for name, prepare := range map[string]func(*hosttest.World){"follower": unchanged, "leader": leads} {
		for age := 250 * time.Millisecond; age < hosttest.LoopWait; age += 1900 * time.Millisecond {
			simulated(t, fmt.Sprint(name, " after ", age), 3, func(t *testing.T, w *hosttest.World) {
				prepare(w)
				p := withDefect(t, w, age)
				var atStop time.Duration
				w.On[hosttest.Restart] = func() error { atStop = p.SinceRenewal(); return nil }

				if _, err := runLocal(t.Context(), w, Options{}); err != nil {
					t.Fatal(err)
				}

				if atStop > time.Second {
					t.Errorf("etcd stops %s after a renewal", atStop)
				}
			})
		}
	}
}

func TestMemberFailsBeforeTheRenewal(t *testing.T) {
	simulated(t, "follower", 3, func(t *testing.T, w *hosttest.World) {
		withDefect(t, w, time.Second)
		began := time.Now()
		w.On[hosttest.Observe] = func() error {
			if time.Since(began) >= hosttest.LoopWait/2 {
				w.Down(2)
			}
			return nil
		}

		_, err := runLocal(t.Context(), w, Options{})
		outcome{"reload lock unlock", 75, "must not stop"}.check(t, w, err)
	})
}

func TestSlowDecisionWaitsForAnotherRenewal(t *testing.T) {
	simulated(t, "a member is down until the next renewal", 3, func(t *testing.T, w *hosttest.World) {
		p := withDefect(t, w, time.Second)
		health := w.Member(2).Health
		w.On[hosttest.Observe] = func() error {
			w.Member(2).Health = health
			if age := time.Since(p.Elected); age > 5*time.Second && age < 25*time.Second {
				w.Down(2)
			}
			return nil
		}
		var atStop time.Duration
		w.On[hosttest.Restart] = func() error { atStop = p.SinceRenewal(); return nil }

		if _, err := runLocal(t.Context(), w, Options{}); err != nil {
			t.Fatal(err)
		}

		if atStop > time.Second {
			t.Errorf("etcd stops %s after a renewal", atStop)
		}
	})
}

func TestTimeoutLimitsTheWaitForPatroni(t *testing.T) {
	simulated(t, "follower", 3, func(t *testing.T, w *hosttest.World) {
		withDefect(t, w, time.Second)
		const timeout = 4 * time.Second
		w.Parts.Settings.Timeout = timeout
		began := time.Now()
		var waited time.Duration
		w.On[hosttest.Restart] = func() error { waited = time.Since(began); return nil }

		if _, err := runLocal(t.Context(), w, Options{}); err != nil {
			t.Fatal(err)
		}

		if waited != timeout {
			t.Errorf("etcd stops after %s", waited)
		}
	})
}

func TestInterruptedBeforeTheStopLeavesNoRecord(t *testing.T) {
	for name, at := range map[string]time.Duration{
		"at once":                    decisionLife / 2,
		"while it waits for Patroni": 5 * time.Second,
		"while it decides again":     15 * time.Second,
	} {
		inWorld(t, name, func(t *testing.T, w *hosttest.World) {
			withDefect(t, w, time.Second)
			ctx, interrupt := context.WithCancel(t.Context())
			time.AfterFunc(at, interrupt)
			began := time.Now()
			w.On[hosttest.Observe] = func() error {
				w.NoQuorum = time.Since(began) >= decisionLife
				return nil
			}

			_, err := runLocal(ctx, w, Options{})
			if exit.Code(err) != 75 || !strings.Contains(err.Error(), "etcd was not restarted") {
				t.Errorf("got %v", err)
			}

			if own, _ := w.Keys.Get(t.Context(), serving.Prefix+joiner.ID(1).String()); own.Revision != 0 {
				t.Errorf("other hosts would wait for the record %s", own.Value)
			}
		})
	}
}
