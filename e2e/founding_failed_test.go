package e2e

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// TestFirstStartLeavesEmptyWAL lets etcd fail after it has created its WAL, on which etcd alone would
// never bootstrap. It fails twice, as under systemd, before the cause is removed.
func TestFirstStartLeavesEmptyWAL(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 1)
			h := s.lab.Host(version)
			start := func(args ...string) {
				r := s.start(h).Wait()
				s.want(r, 0, founding)
				h.StartWith(r.Stdout, args...)
			}
			for range 2 {
				start("--auth-token=invalid")
				if code := h.WaitExit(); code == 0 || !(disk{t, h, ""}).read().Unused {
					t.Fatalf("etcd exited with %d, and left no empty WAL", code)
				}
			}
			start()
			s.lab.WaitHealthy(1, h)
			h.Put("key", "value")
		})
	}
}
