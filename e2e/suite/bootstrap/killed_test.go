package bootstrap

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// roundsEnv names the variable that sets the number of bootstraps in TestKilledBootstraps.
const roundsEnv = "ELASTIC_ETCD_BOOTSTRAP_ROUNDS"

// TestKilledBootstraps kills elastic-etcd and etcd at random moments of a bootstrap. Each must end in a complete
// cluster with an ID of its own, although the rounds of a subtest have the same list, secret and paths.
func TestKilledBootstraps(t *testing.T) {
	slots.Parallel(t)
	sizes, versions := []int{1, 2, 3, 5}, etcds.Since("3.4")
	lists := 2 * len(sizes)
	rounds := scenario.IntFromEnvOr(t, roundsEnv, scenario.ByExtent(2*lists, len(versions)*lists))
	seed := scenario.ChaosSeed(t, scenario.IntFromEnvOr(t, roundsEnv, 0) > 0)

	var mu sync.Mutex
	ids, kills := map[uint64]int{}, map[string]int{}
	t.Cleanup(func() {
		t.Logf("seed %d (%s): %d complete clusters with different IDs; kills: %v",
			seed, scenario.ChaosSeedEnv, len(ids), kills)
	})

	for list := range min(lists, rounds) {
		size, hasSecret := sizes[list/2], list%2 == 1
		t.Run(fmt.Sprint(size, "/", secretName(hasSecret)), func(t *testing.T) {
			l := newListedHosts(t, size, versions[0], "--new").with("--dead-after=1m")
			if hasSecret {
				l = l.withSecret()
			}

			for round := list; round < rounds; round += lists {
				s := newSupervisor(l, rand.New(rand.NewPCG(seed, uint64(round))))
				id := s.bootstrap(versions[(list+round/lists)%len(versions)])

				mu.Lock()
				if earlier, repeats := ids[id]; repeats {
					t.Errorf("rounds %d and %d have the cluster ID %x", earlier, round, id)
				}
				ids[id] = round
				for _, victim := range s.kills {
					kills[victim]++
				}
				mu.Unlock()
			}
		})
	}
}

// supervisor runs elastic-etcd and then etcd on each host, and begins again whenever one of them has been killed.
type supervisor struct {
	listedHosts
	random    *rand.Rand
	killsLeft map[*cluster.Host]int
	kills     []string    // the program of each kill so far
	exits     chan func() // what to do after the exit of a process, in the goroutine of the test
}

func newSupervisor(l listedHosts, random *rand.Rand) *supervisor {
	s := &supervisor{l, random, map[*cluster.Host]int{}, nil, make(chan func(), len(l.hosts))}
	for _, h := range l.hosts {
		s.killsLeft[h] = 1 + random.IntN(3)
	}
	return s
}

// bootstrap gives the hosts empty disks, supervises them until they serve, and returns the ID of their cluster.
func (s *supervisor) bootstrap(version string) uint64 {
	full, err := etcds.Full(version)
	if err != nil {
		s.Fatal(err)
	}
	for _, h := range s.hosts {
		h.Version, h.DataDir = full, filepath.Join(h.Dir(), "disk", "data")
		s.startRun(h)
	}

	s.supervise()
	s.WantQuorum(s.hosts...)
	id := s.hosts[0].ClusterID()
	s.Logf("etcd %s: cluster %x after %d kills", full, id, len(s.kills))

	for _, h := range s.hosts {
		h.Kill()
		for _, dir := range []string{"disk", "history"} { // the latter records the membership
			if err := os.RemoveAll(filepath.Join(h.Dir(), dir)); err != nil {
				s.Fatal(err)
			}
		}
	}
	return id
}

func (s *supervisor) supervise() {
	timeout, poll := time.After(3*time.Minute), time.Tick(100*time.Millisecond)
	var err error
	for {
		select {
		case handle := <-s.exits:
			handle()
		case <-timeout:
			s.Fatalf("the bootstrap on etcd %s is stuck after the kills %q: %v", s.hosts[0].Version, s.kills, err)
		case <-poll:
			if err = s.checkComplete(); err == nil {
				return
			}
		}
	}
}

func (s *supervisor) checkComplete() error {
	for _, h := range s.hosts {
		if s.killsLeft[h] > 0 || !h.Running() {
			return fmt.Errorf("%s has no etcd that stays", h.Name)
		}
	}
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Second)
	defer cancel()
	return cluster.CheckHealthy(ctx, len(s.hosts), s.hosts...)
}

// runPhases are what a run logs as it goes through a bootstrap. A step takes milliseconds, which a delay from the start
// of the process would rarely hit.
var runPhases = []string{"", "reason=", "reason=founder-record ", "reason=found "}

func (s *supervisor) startRun(h *cluster.Host) {
	run := s.start(h)
	if s.killsLeft[h] > 0 && s.random.IntN(3) > 0 {
		go killAfter(run.Process, runPhases[s.random.IntN(len(runPhases))], s.delayUpTo(30*time.Millisecond))
	}

	s.onExit(run.Process, func() {
		r := run.Wait()
		if strings.Contains(r.Stderr, "reason=bootstrap-abandoned ") {
			s.Fatalf("%s has abandoned the bootstrap, although no disk was lost: %s", h.Name, r)
		}

		switch r.Code {
		case 0:
			s.superviseEtcd(h, r.Stdout)
		case -1:
			s.restart(h, "elastic-etcd")
		default:
			s.Fatalf("%s has failed after the kills %q: %s", h.Name, s.kills, r)
		}
	})
}

func (s *supervisor) superviseEtcd(h *cluster.Host, flags string) {
	s.startEtcd(h, flags)
	if s.killsLeft[h] > 0 {
		go killAfter(h.Etcd(), "", s.delayUpTo(2*time.Second))
	}

	s.onExit(h.Etcd(), func() {
		if code := h.WaitExit(); code != -1 {
			s.Fatalf("etcd %s on %s has exited with status %d after the kills %q", h.Version, h.Name, code, s.kills)
		}
		s.restart(h, "etcd")
	})
}

func (s *supervisor) restart(h *cluster.Host, killed string) {
	s.killsLeft[h]--
	s.kills = append(s.kills, killed)
	s.startRun(h)
}

func (s *supervisor) onExit(p *cluster.Process, handle func()) {
	go func() {
		<-p.Done()
		s.exits <- handle
	}()
}

// delayUpTo prefers short delays, because most happens soon after a start.
func (s *supervisor) delayUpTo(limit time.Duration) time.Duration {
	share := s.random.Float64()
	return time.Duration(share * share * share * float64(limit))
}

// killAfter kills a process some time after it has logged a text, unless it exits first.
func killAfter(p *cluster.Process, text string, delay time.Duration) {
	for text != "" && p.Running() && !strings.Contains(p.Log(), text) {
		time.Sleep(time.Millisecond)
	}
	time.Sleep(delay)
	_ = p.TryKill() // the supervisor times out if the process stays
}
