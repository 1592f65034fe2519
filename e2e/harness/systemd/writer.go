package systemd

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

// Writer is a client that writes increasing numbers to one key.
type Writer struct {
	f       *Fleet
	stop    context.CancelFunc
	last    chan int
	slowest time.Duration // read it only after receiving from last
}

// StartWriter starts a Writer on these hosts.
func (f *Fleet) StartWriter(hosts []*machine.Machine) *Writer {
	ctx, stop := context.WithCancel(f.Context())
	w := &Writer{f: f, stop: stop, last: make(chan int, 1)}
	go func() {
		n := 0
		for start := time.Now(); ctx.Err() == nil && write(ctx, hosts, n+1); start = time.Now() {
			n++
			w.slowest = max(w.slowest, time.Since(start))
		}
		w.last <- n
	}()
	return w
}

// write tries one host after the other, as clients of etcd do.
func write(ctx context.Context, hosts []*machine.Machine, n int) bool {
	value := base64.StdEncoding.EncodeToString([]byte(strconv.Itoa(n)))
	for i := n; ctx.Err() == nil; i++ {
		out, err := PostToGateway(hosts[i%len(hosts)], "/v3/kv/put", `{"key":"bg==","value":"`+value+`"}`)
		if err == nil && strings.Contains(out, " 200 OK") {
			return true
		}
	}
	return false
}

// Verify stops the client, and checks that the cluster has its last acknowledged write.
func (w *Writer) Verify(hosts []*machine.Machine) {
	w.f.Helper()
	w.stop()
	n := <-w.last
	out, err := PostToGateway(hosts[0], "/v3/kv/range", `{"key":"bg=="}`)
	value := base64.StdEncoding.EncodeToString([]byte(strconv.Itoa(n)))
	next := base64.StdEncoding.EncodeToString([]byte(strconv.Itoa(n + 1))) // not acknowledged when the client stopped
	hasLastWrite := strings.Contains(out, `"`+value+`"`) || strings.Contains(out, `"`+next+`"`)
	if err != nil || n < len(hosts) || !hasLastWrite {
		w.f.Errorf("after %d writes: %v: %s", n, err, out)
	}
	w.f.Logf("%d writes, of which the slowest took %s with its retries", n, w.slowest) // an election takes one to three seconds
}

// ReconnectSoon makes a gRPC client reconnect within a quarter of a second after a member is back.
var ReconnectSoon = grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: time.Second / 4, Multiplier: 1, MaxDelay: time.Second / 4}, MinConnectTimeout: 5 * time.Second}

// KeyWriter writes the keys w/0, w/1 and so on. It retries each key until the cluster acknowledges it.
type KeyWriter struct {
	Acknowledged atomic.Int64
	LongestPause atomic.Int64 // between two acknowledgements, in nanoseconds
	Cancel       context.CancelFunc
	Interval     time.Duration // between two writes; zero means 200 ms
}

// Run writes until the context ends.
func (w *KeyWriter) Run(ctx context.Context, c *clientv3.Client) {
	last := time.Now()
	for pace := time.Tick(cmp.Or(w.Interval, 200*time.Millisecond)); ctx.Err() == nil; <-pace {
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		if _, err := c.Put(attempt, fmt.Sprint("w/", w.Acknowledged.Load()), ""); err == nil {
			w.Acknowledged.Add(1)
			w.LongestPause.Store(max(w.LongestPause.Load(), int64(time.Since(last))))
			last = time.Now()
		}
		cancel()
	}
}

// Stop stops the writer, and returns the number of acknowledged writes.
func (w *KeyWriter) Stop() int64 {
	w.Cancel()
	return w.Acknowledged.Load()
}

// LostKeys returns which of a KeyWriter's first n keys are missing from a response.
func LostKeys(got *clientv3.GetResponse, n int64) (lost []string) {
	has := map[string]bool{}
	for _, kv := range got.Kvs {
		has[string(kv.Key)] = true
	}
	for i := range n {
		if key := fmt.Sprint("w/", i); !has[key] {
			lost = append(lost, key)
		}
	}
	return lost
}
