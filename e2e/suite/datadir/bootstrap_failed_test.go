package datadir

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestFirstStartLeavesEmptyWAL makes etcd fail after it has created its WAL. On its own, etcd would never bootstrap
// with that WAL. It fails twice, as it would under systemd, before the cause is removed.
func TestFirstStartLeavesEmptyWAL(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			h := s.Lab.Host(version)
			start := func(args ...string) {
				r := s.Start(h).Wait()
				s.Want(r, 0, scenario.BootstrapReasons)
				h.StartWith(r.Stdout, args...)
			}

			for range 2 {
				start("--auth-token=invalid")
				if code := h.WaitExit(); code == 0 || !(disk{t, h, ""}).read().Unused {
					t.Fatalf("etcd exited with %d, and left no empty WAL", code)
				}
			}

			start()
			s.Lab.WaitHealthy(1, h)
			h.Put("key", "value")
		})
	}
}
