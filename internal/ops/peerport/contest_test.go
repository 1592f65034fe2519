package peerport

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// peerPorts are the peer ports of simulated hosts.
type peerPorts struct {
	mu      sync.Mutex
	claims  map[Claim]bool
	started []Claim
}

func (p *peerPorts) do(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// contest returns the part of a host whose answers are as old as delay.
func (p *peerPorts) contest(own Claim, delay time.Duration) Contest {
	look := func(context.Context) (rivals []Rival, givesUp bool) {
		p.do(func() {
			for c := range p.claims {
				if c != own {
					rivals = append(rivals, Rival{Claim: c})
				}
			}
			givesUp = len(p.started) > 0
		})
		time.Sleep(delay)
		return rivals, givesUp
	}

	return Contest{Own: own, Look: look,
		Publish:  func() { p.do(func() { p.claims[own] = true }) },
		Withdraw: func() { p.do(func() { delete(p.claims, own) }) },
	}
}

// Hosts arrive at any time and are slow, and one never starts its etcd after it has won.
func TestExactlyOneStarts(t *testing.T) {
	for seed := range uint64(1000) {
		synctest.Test(t, func(t *testing.T) {
			random, ports := rand.New(rand.NewPCG(seed, 0)), peerPorts{claims: map[Claim]bool{}}
			upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
			var hosts sync.WaitGroup
			for i := range 4 {
				c := ports.contest(Claim{Cluster: joiner.ID(random.Uint64())}, upTo(2*QuietPeriod))
				arrival, reload, gap := upTo(6*QuietPeriod), upTo(2*QuietPeriod), upTo(QuietPeriod)
				hosts.Go(func() {
					time.Sleep(arrival)
					won := c.Win(t.Context())
					time.Sleep(reload)
					c.Withdraw()
					time.Sleep(gap)
					if won && i > 0 {
						ports.do(func() { ports.started = append(ports.started, c.Own) })
					}
				})
			}

			hosts.Wait()
			if len(ports.started) != 1 {
				t.Fatalf("seed %d: %v have started", seed, ports.started)
			}
		})
	}
}

func TestNewerSnapshotOutranks(t *testing.T) {
	newer, older := Claim{Cluster: 1, Revision: 9}, Claim{Cluster: 2, Revision: 8}
	if !newer.outranks(older) || older.outranks(newer) || (Claim{}).outranks(older) {
		t.Error("the newer snapshot does not win")
	}
}

func TestClaimOnThePeerPort(t *testing.T) {
	var p Publisher
	own := Claim{Cluster: 7, Revision: 42}
	if err := p.Publish(own, []string{"https://127.0.0.1:0"}); err != nil {
		t.Fatal(err)
	}
	defer p.Withdraw()

	address := p.ports[0].Addr().String()
	if got, found := Ask(t.Context(), "https://"+address); !found || got != own {
		t.Errorf("got %v, %v", got, found)
	}

	if _, err := tls.Dial("tcp", address, &tls.Config{}); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("a probe would take this for a denial: %v", err)
	}

	p.Withdraw()
	if _, found := Ask(t.Context(), "https://"+address); found {
		t.Error("the claim is still there")
	}
}
