package raftsim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

func playList(t *testing.T, s script) *history {
	t.Helper()
	h := play(t, s, nil, nil)
	if len(h.violations()) > 0 {
		h.report(t)
		t.FailNow()
	}
	return h
}

// TestList checks what the hosts decide in some situations, and whether those need an operator.
func TestList(t *testing.T) {
	for name, c := range map[string]struct {
		script        string
		logs          string
		needsOperator bool
	}{
		"one host":                 {script: "size=1", logs: "emit found"},
		"two hosts":                {script: "size=2", logs: "emit found"},
		"five hosts":               {script: "size=5", logs: "emit found"},
		"a late host":              {script: "size=3 0s:off:2 60s:on:2", logs: "wait founders-unproven"},
		"a list from DNS":          {script: "size=3 dns", logs: "wait founders-missing"},
		"a list that is corrected": {script: "size=3 mislisted", logs: "wait founders-differ"},
		"another source":           {script: "size=3 endpoints", logs: "watch founder-watch"},
		"a host outside the list":  {script: "size=3 unlisted", logs: "wait founder-not-listed"},
		"etcd fails at once":       {script: "size=2 0s:abort:0 0s:abort:1", logs: "setting the empty WAL aside"},
		"one is reinstalled":       {script: "size=3 15s:reimage:1", logs: "add "},
		"all are reinstalled":      {script: "size=2 15s:reimage:0 0s:reimage:1", logs: "emit found"},
		"a host with data is down": {script: "size=3 15s:reinstall:0 1s:boot:0 20s:thaw:0", logs: "wait no-quorum"},
		"a restore":                {script: "size=3 15s:reinstall-restore:0 20s:thaw:0", logs: "emit restore"},

		"all boot from images with a record": {
			script: "size=3 redeployed 0s:old-record:0 0s:old-record:1 0s:old-record:2", logs: "emit found"},
		"an old disk comes back": {
			script: "size=3 redeployed 15s:off:0 10s:old:0 20s:thaw:0", logs: "refuse data-foreign"},
		"an old disk starts while it is cut off": {
			script: "size=3 redeployed 15s:isolate:0 0s:old:0 10s:reconnect:0 20s:thaw:0",
			logs:   "emit resume-unconfirmed"},
		"an image of an unformed etcd": {
			script: "size=3 redeployed 0s:old-unformed:0", logs: "archive bootstrap-abandoned"},
		"the same without maintain": {
			script: "size=3 redeployed unmaintained 0s:old-unformed:0", logs: "archive bootstrap-abandoned"},
		"an old disk from the beginning": {
			script: "size=3 redeployed 0s:old:0", logs: "wait no-quorum", needsOperator: true},
		"two are reinstalled beside a silent one": {
			script: "size=3 15s:off:0 0s:reimage:1 0s:reimage:2 60s:on:0",
			logs:   "wait founders-unproven", needsOperator: true},
		"all lose their data, and one has a past": {
			script: "size=3 15s:blank:0 0s:reimage:1 0s:reimage:2 60s:on:0",
			logs:   "wait founder-has-past", needsOperator: true},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(seedsPerScript) {
				s := parsed(t, fmt.Sprintf("seed=%d list unchanged %s", seed, c.script))
				s.tls = seed%2 == 0
				h := playList(t, s)

				log := strings.Join(h.log, "\n")
				if !strings.Contains(log, c.logs) {
					t.Fatalf("%s: want %q in the log:\n%s", s, c.logs, log)
				}
				if got := h.awaitsOperator != ""; got != c.needsOperator {
					t.Fatalf("%s: the hosts need an operator: %t, want %t:\n%s", s, got, c.needsOperator, log)
				}
			}
		})
	}
}

// fates are what may happen to each host in TestListAtEveryStep.
var fates = []string{"", "reimage", "off", "isolate", "reset", "blank", "old", "old-unformed", "old-record"}

// TestListAtEveryStep gives each host one of the fates at each step of a bootstrap. It plays all combinations for one
// host, and a sample for more. With ELASTIC_ETCD_DEPTH=2, it plays all for up to three hosts.
func TestListAtEveryStep(t *testing.T) {
	oneIn := map[int]int{1: 1, 2: 7, 3: 61, 5: 19_997} // primes, so that the sample has each fate of each host
	if setting(t, "ELASTIC_ETCD_DEPTH", 0) > 0 {
		oneIn = map[int]int{1: 1, 2: 1, 3: 1, 5: 199}
	}

	for _, size := range []int{1, 2, 3, 5} {
		choices := 1
		for range size {
			choices *= len(fates)
		}

		base := script{seed: 1, size: size, list: true, unchanged: true, redeployed: true, brisk: true}
		steps, played := playList(t, base).steps, 0
		for n := 0; n < steps*choices; n += oneIn[size] {
			s := base
			s.tls, s.unmaintained = n%2 == 0, n%5 == 0
			for at, rest := 0, n%choices; at < size; at, rest = at+1, rest/len(fates) {
				if what := fates[rest%len(fates)]; what != "" {
					s = s.with(event{step: n/choices + 1, what: what, at: at})
				}
			}
			playList(t, s)
			played++
		}
		t.Logf("%d hosts: %d steps, %d of %d histories", size, steps, played, steps*choices)
	}
}

// TestListAtRandom applies faults at random moments and steps, most of them during a bootstrap.
// ELASTIC_ETCD_LIST_HISTORIES sets the number of histories, and ELASTIC_ETCD_SEED the first seed.
func TestListAtRandom(t *testing.T) {
	first, count := setting(t, "ELASTIC_ETCD_SEED", 0), setting(t, "ELASTIC_ETCD_LIST_HISTORIES", 300)
	counts, helped := newSurvey(), 0
	for seed := first; seed < first+count; seed++ {
		h := play(t, randomListScript(seed), nil, nil)
		counts.judge(t, h)
		if h.awaitsOperator != "" {
			helped++
		}
	}
	t.Logf("%d histories, of which %d needed an operator", count, helped)
}

func randomListScript(seed uint64) script {
	r := rand.New(rand.NewPCG(seed, 3))
	s := script{seed: seed, size: []int{1, 2, 2, 3, 3, 3, 4, 5, 5}[r.IntN(9)], list: true, unchanged: true}
	s.tls, s.brisk, s.redeployed, s.unmaintained = r.IntN(2) == 0, r.IntN(4) > 0, r.IntN(2) == 0, r.IntN(4) == 0

	faults := slices.Concat(hostEvents, []string{"on", "reset", "reimage", "reimage", "reimage"},
		[]string{"freeze", "thaw", "reconnect", "crash", "crash", "kill"})
	step := 1 + r.IntN(6*s.size)
	for range 2 + r.IntN(8) {
		e := event{what: faults[r.IntN(len(faults))], at: r.IntN(60 * 12)}
		if seed%2 == 0 {
			e.after = time.Duration(r.IntN(500)) * time.Millisecond << r.IntN(4)
		} else {
			e.step, step = step, step+r.IntN(2*s.size)
		}
		s = s.with(e)
	}
	return s.with(event{after: 3 * deadAfter, what: "reconnect"})
}
