package raftsim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// giveSecret makes the static list the only source of a host, and lets it exchange proofs. A release that knows no proofs
// decides like a host without a secret.
func (h *history) giveSecret(p *joiner.Policy) {
	isOlder := h.older && p.PeerURLs[0] == URL(h.script.size)
	p.Endpoints = false
	p.HasSecret = !isOlder
}

// mislist gives the last initial member a list with one more host, and corrects that before its watch ends.
func (h *history) mislist() {
	h.c.mislisted = URL(h.size)
	h.c.Go(func() {
		h.pause(deadAfter / 2)
		h.c.mislisted = ""
	})
}

// reinstall stops s. All other hosts lose their disks, and boot with the list from which they have bootstrapped.
func (h *history) reinstall(s *server) {
	h.mayBeLost = true
	for _, other := range slices.Clone(h.c.servers) {
		h.stopEtcd(other.url)
		if other != s {
			h.c.loseDisk(other.url)
			h.boot(other.url, "comes back without data")
		}
	}
}

// reinstallAndRestore is like reinstall, but s restores a snapshot while the others watch.
func (h *history) reinstallAndRestore(s *server) {
	h.reinstall(s)
	h.pause(time.Second)
	if h.host(s.url).restores(s) {
		h.acceptLostWrites(h.c.serverAt(s.url))
		h.mayBeLost = false
	}
}

// TestProofs counts the hosts that bootstrap without the watch. Those of the first bootstrap are among them.
func TestProofs(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		want   int
		logs   string
	}{
		"two hosts":                {"size=2", 2, "emit found"},
		"five hosts":               {"size=5", 5, "emit found"},
		"an older release":         {"size=3 older", 0, "emit found"},
		"a list from DNS":          {"size=3 dns", 0, "emit found"},
		"a list that is corrected": {"size=3 mislisted", 3, "emit found"},
		"a host with data is down": {"size=3 unchanged 15s:reinstall:0 1s:boot:0 20s:reconnect:0", 3, "wait no-quorum"},
		"a restore":                {"size=3 unchanged 15s:reinstall-restore:0 20s:reconnect:0", 3, "wait cluster-foreign"},
	} {
		t.Run(name, func(t *testing.T) {
			for i := range seedsPerScript {
				seed := 2*i + 1 // with an even one, a listed host never boots
				h := play(t, parsed(t, fmt.Sprintf("seed=%d list proofs tls %s", seed, c.script)), nil, nil)
				if len(h.violations()) > 0 {
					h.report(t)
				}

				log := strings.Join(h.log, "\n")
				if got := strings.Count(log, "have proved that they have no data"); got != c.want {
					t.Fatalf("%s: %d hosts skipped the watch, want %d:\n%s", h.script, got, c.want, log)
				}
				if !strings.Contains(log, c.logs) {
					t.Fatalf("%s: want %q in the log:\n%s", h.script, c.logs, log)
				}
			}
		})
	}
}
