package restart

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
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

func TestInterruptedBeforeTheRenewal(t *testing.T) {
	simulated(t, "follower", 3, func(t *testing.T, w *hosttest.World) {
		withDefect(t, w, time.Second)
		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(hosttest.LoopWait/2, interrupt)

		_, err := runLocal(ctx, w, Options{})
		outcome{"reload lock unlock", 75, "etcd was not restarted"}.check(t, w, err)
	})
}
