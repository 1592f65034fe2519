package raftsim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// hostEvents apply to a listed host with --bootstrap-when-empty, whether or not it has a server.
var hostEvents = []string{"off", "on", "isolate", "reimage", "blank"}

// listedHost returns the peer URL of the host that the current event selects.
func (h *history) listedHost() string { return URL(h.event.at%h.script.size + 1) }

// silence makes a host silent. One that is switched off at the beginning is late.
func (h *history) silence(*server) {
	url := h.listedHost()
	if host := h.busy[url]; host != nil {
		host.cancel()
	}
	h.stopEtcd(url)
	h.c.proofPortAt(url).offer = nil
}

func (h *history) switchOn(*server) {
	if s := h.c.serverAt(h.listedHost()); s == nil || !s.isRunning() {
		h.boot(h.listedHost(), "boots")
	}
}

// reimage reinstalls a host. It spares the last one that remembers the cluster, because the hosts would then bootstrap an
// empty one, which is the limit of --bootstrap-when-empty (docs/reference/discovery.md).
func (h *history) reimage(s *server) {
	url := h.listedHost()
	remembers := func(other string) bool { return other != url && h.c.remembersCluster(other) != "" }
	if h.hasElected() && !slices.ContainsFunc(h.hostURLs, remembers) {
		return
	}

	delete(h.c.fixed.past, url)
	h.rebootEmpty(s)
}

// blank replaces only the data disk of a member, so its host keeps the record of its membership.
func (h *history) blank(s *server) {
	if url := h.listedHost(); h.c.remembersCluster(url) != "" {
		h.c.fixed.past[url] = joiner.Past{Record: "peers.json"}
		h.rebootEmpty(s)
	}
}

func (h *history) rebootEmpty(s *server) {
	url := h.listedHost()
	if h.hasElected() && h.c.serverAt(url) != nil && !h.mayLose() {
		h.mayBeLost = true
	}

	h.silence(s)
	h.c.loseDisk(url)
	h.boot(url, "comes back without data")
}

// hasElected reports whether the hosts may have had a leader. Until then, they have nothing to lose.
func (h *history) hasElected() bool {
	hasLed := func(s *server) bool {
		last, _ := s.disk.LastIndex()
		return last > uint64(h.script.size)
	}
	return len(h.c.applied) > h.script.size || slices.ContainsFunc(h.c.servers, hasLed)
}

func playFixedHosts(t *testing.T, s script) *history {
	t.Helper()
	h := play(t, s, nil, nil)
	if len(h.violations()) > 0 {
		h.report(t)
	}
	return h
}

// TestWhenEmpty counts the hosts that bootstrap. Those of the first bootstrap are among them.
func TestWhenEmpty(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		want   int
		logs   string
	}{
		"two hosts":   {"size=2", 2, "emit found"},
		"three hosts": {"size=3", 3, "emit found"},
		"five hosts":  {"size=5", 5, "emit found"},
		"a late host": {"size=3 0s:off:2 60s:on:2", 3, "wait founders-unproven"},
		"two are reinstalled beside a silent one": {
			"size=3 15s:off:0 0s:reimage:1 0s:reimage:2 60s:on:0", 3, "wait founders-unproven"},
		"all lose their data, and one has a past": {
			"size=3 15s:blank:0 0s:reimage:1 0s:reimage:2 60s:on:0", 3, "wait founder-has-past"},
		"one is reinstalled": {"size=3 15s:reimage:1", 3, "add "},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range seedsPerScript {
				h := playFixedHosts(t, parsed(t, fmt.Sprintf("seed=%d whenempty tls %s", seed, c.script)))

				log := strings.Join(h.log, "\n")
				if got := strings.Count(log, "record founder-record"); got != c.want {
					t.Fatalf("%s: %d hosts became initial members, want %d:\n%s", h.script, got, c.want, log)
				}
				if !strings.Contains(log, c.logs) {
					t.Fatalf("%s: want %q in the log:\n%s", h.script, c.logs, log)
				}
			}
		})
	}
}

// TestWhenEmptyAtEveryStep reinstalls each set of hosts at each step of a bootstrap, while the others run, are switched
// off, or are cut off. Unless a quorum has lost its data, the history must end with a whole cluster.
func TestWhenEmptyAtEveryStep(t *testing.T) {
	const size = 3
	base := parsed(t, fmt.Sprintf("seed=1 size=%d whenempty tls", size))
	fates := []string{"", "reimage", "off", "isolate"}

	for step := range playFixedHosts(t, base).steps {
		for choice := 1; choice < len(fates)*len(fates)*len(fates); choice++ {
			s := base
			for at, rest := 0, choice; at < size; at, rest = at+1, rest/len(fates) {
				if what := fates[rest%len(fates)]; what != "" {
					s = s.with(event{step: step + 1, what: what, at: at})
				}
			}
			playFixedHosts(t, s)
		}
	}
}

// TestWhenEmptyAtRandom applies faults at random moments, most of them during the bootstrap.
func TestWhenEmptyAtRandom(t *testing.T) {
	faults := slices.Concat(hostEvents, []string{"on", "reimage", "reimage", "freeze", "thaw", "reconnect", "crash"})
	for seed := range setting(t, "ELASTIC_ETCD_FIXED_HISTORIES", 300) {
		r := rand.New(rand.NewPCG(uint64(seed), 3))
		s := script{seed: uint64(seed), size: 2 + r.IntN(4), whenEmpty: true, tls: true, brisk: seed%2 == 0}
		for range 2 + r.IntN(8) {
			pause := time.Duration(r.IntN(1000)) * time.Millisecond << r.IntN(4)
			s = s.with(event{after: pause, what: faults[r.IntN(len(faults))], at: r.IntN(60)})
		}
		playFixedHosts(t, s.with(event{after: 3 * deadAfter, what: "reconnect"}))
	}
}
