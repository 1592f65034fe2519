package outages

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

const (
	writeInterval = 200 * time.Millisecond
	writeTimeout  = 2 * time.Second
	// shortestGap is longer than a busy machine delays a write, and shorter than an election takes.
	shortestGap = 750 * time.Millisecond
)

// period is the time between two instants.
type period struct{ from, to time.Time }

func (p period) length() time.Duration { return p.to.Sub(p.from) }

func (p period) widened(by time.Duration) period { return period{p.from.Add(-by), p.to.Add(by)} }

// overlap returns how much time two periods have in common. It is negative if they lie apart.
func (p period) overlap(other period) time.Duration {
	return min(p.length(), other.length(), p.to.Sub(other.from), other.to.Sub(p.from))
}

func (p period) String() string {
	const layout = "15:04:05.0"
	return fmt.Sprintf("%s to %s (%.1fs)", p.from.UTC().Format(layout), p.to.UTC().Format(layout), p.length().Seconds())
}

// memberWriters is one client at each member. It records when any of them had a write acknowledged.
type memberWriters struct {
	mu     sync.Mutex
	served []time.Time
}

// startMemberWriters starts clients that write until the test ends. The cluster must be healthy.
func startMemberWriters(t *testing.T, n *cluster.Net, hosts []*cluster.Host) *memberWriters {
	w := &memberWriters{served: []time.Time{time.Now()}}
	for _, h := range hosts {
		go w.write(t.Context(), localClient(t, n, h))
	}
	return w
}

// localClient connects from the host's own network namespace, so a partition does not separate it from its member.
func localClient(t *testing.T, n *cluster.Net, h *cluster.Host) *clientv3.Client {
	port := n.Port(h)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{h.ClientURL()}, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{
		grpc.WithContextDialer(func(_ context.Context, addr string) (net.Conn, error) { return port.Dial(addr) }),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: writeInterval, Multiplier: 1, MaxDelay: writeInterval},
			MinConnectTimeout: writeTimeout,
		}),
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })

	return client
}

// write does not wait for one request before it sends the next. Otherwise a proposal that etcd has dropped
// would lengthen the gap by the client's timeout.
func (w *memberWriters) write(ctx context.Context, client *clientv3.Client) {
	for tick := time.Tick(writeInterval); ctx.Err() == nil; <-tick {
		go func() {
			limited, cancel := context.WithTimeout(ctx, writeTimeout)
			defer cancel()
			if _, err := client.Put(limited, "key", "value"); err == nil {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.served = append(w.served, time.Now())
			}
		}()
	}
}

// gaps returns the periods in which no write was acknowledged. A gap that is still open is reported up to the current
// time.
func (w *memberWriters) gaps() (gaps []period) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, next := range slices.Concat(w.served[1:], []time.Time{time.Now()}) {
		if gap := (period{w.served[i], next}); gap.length() >= shortestGap {
			gaps = append(gaps, gap)
		}
	}
	return gaps
}

// sinceServed returns the age of the last acknowledged write.
func (w *memberWriters) sinceServed() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.served[len(w.served)-1])
}
