package etcdapi

import (
	"bytes"
	"context"
	"maps"
	"net"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// trip is the duration of one round trip in a farNet. In a testing/synctest bubble nothing else takes time,
// so the clock measures the number of sequential round trips.
const trip = 100 * time.Millisecond

// farNet is an in-memory network with a fixed latency, for use with testing/synctest.
type farNet struct {
	trip      time.Duration
	mu        sync.Mutex
	listeners map[string]chan net.Conn // by host:port
	frozen    map[string]bool          // addresses whose server does not answer
}

func newFarNet(t *testing.T) *farNet {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // runs last: all packets arrive
	return &farNet{trip: trip, listeners: map[string]chan net.Conn{}, frozen: map[string]bool{}}
}

func (n *farNet) freeze(address string, frozen bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.frozen[address] = frozen
}

// close makes the addresses refuse connections until undo is called.
func (n *farNet) close(addresses ...string) (undo func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before := maps.Clone(n.listeners)
	for _, address := range addresses {
		delete(n.listeners, address)
	}
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.listeners = before
	}
}

func (n *farNet) isFrozen(address string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.frozen[address]
}

func (n *farNet) dial(ctx context.Context, _ joiner.Member, address string) (net.Conn, error) {
	n.mu.Lock()
	listener := n.listeners[address]
	n.mu.Unlock()
	sleep.For(ctx, n.trip)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	if listener == nil {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}

	near, far := farPipe(n.trip / 2)
	listener <- far
	return near, nil
}

// farPipe returns the ends of a connection that delays all data.
func farPipe(delay time.Duration) (near, far net.Conn) {
	near, here := net.Pipe()
	there, far := net.Pipe()
	go carry(here, there, delay)
	go carry(there, here, delay)
	return near, far
}

type packet struct {
	data []byte
	due  time.Time
}

func carry(from, to net.Conn, delay time.Duration) {
	packets := make(chan packet, 1024)
	go func() {
		defer to.Close()
		for p := range packets {
			time.Sleep(time.Until(p.due))
			if _, err := to.Write(p.data); err != nil {
				from.Close()
			}
		}
	}()

	defer close(packets)
	buffer := make([]byte, 16<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		packets <- packet{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
	}
}

// farListener accepts the connections of a channel.
type farListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *farListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *farListener) Close() error   { l.once.Do(func() { close(l.closed) }); return nil }
func (l *farListener) Addr() net.Addr { return &net.TCPAddr{} }

// serve serves HTTP and, if calls is not nil, gRPC at an address, as etcd does.
func (n *farNet) serve(t *testing.T, address string, pages http.Handler, calls *grpc.Server) {
	l := &farListener{conns: make(chan net.Conn, 16), closed: make(chan struct{})}
	n.mu.Lock()
	n.listeners[address] = l.conns
	n.mu.Unlock()
	var both http.Protocols
	both.SetHTTP1(true)
	both.SetUnencryptedHTTP2(true)
	server := &http.Server{Protocols: &both, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for n.isFrozen(address) && r.Context().Err() == nil { // answers as soon as it thaws
			sleep.For(r.Context(), trip/10)
		}
		if r.Context().Err() != nil {
			return
		}
		if r.ProtoMajor == 2 && calls != nil {
			calls.ServeHTTP(w, r)
			return
		}
		pages.ServeHTTP(w, r)
	})}

	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { server.Close() })
}
