package server

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"sync"
	"time"
)

// sendTimeout limits the time for sending the response to a long poll.
const sendTimeout = 10 * time.Second

// wait serves a long poll. It responds with the first registration whose index is at least
// waitIndex, whether that exists already or is made during the poll. The entries themselves serve
// as the event history, so a client can ask for any index, even after a restart of the service.
//
// As in etcd, the header is sent immediately. If no event occurs, the poll ends with an empty body,
// and etcd's clients poll again.
func (s *Server) wait(w http.ResponseWriter, r *http.Request, t target, q query) error {
	if s.closing.Err() != nil {
		return unavailable("shutting down")
	}

	limits := waiterLimits{s.options.MaxWaiters, s.options.MaxWaitersPerToken, s.options.MaxWaitersPerAddress}
	leave, ok := s.waiters.enter(t.token, addressKey(r.RemoteAddr), limits)
	if !ok {
		return unavailable("too many long polls")
	}

	l := s.broadcasts.listen(t.token)
	p := &longPoll{listener: l, target: t, query: q, end: func() { l.leave(); leave() }}
	defer func() {
		if !p.parked {
			p.end()
		}
	}()

	dir, err := s.store.Load(r.Context(), t.token)
	if err != nil {
		return storeError(err, t, 0)
	}

	s.recordUse(t.token, dir)
	l.startFrom(dir)
	s.poll(w, r, p, dir)
	return nil
}

// longPoll is a long poll in progress.
type longPoll struct {
	listener *listener
	target   target
	query    query
	end      func() // releases the poll's resources
	parked   bool   // the poll continues after the handler has returned, see park
}

// poll responds with the first event, or with an empty body when the poll times out.
func (s *Server) poll(w http.ResponseWriter, r *http.Request, p *longPoll, dir Directory) {
	if p.query.waitIndex == 0 {
		p.query.waitIndex = dir.Index + 1
	}

	if _, ready := firstEvent(dir, p.target, p.query); !ready && canPark(r) {
		w.Header().Set("Connection", "close")
		sendHeader(w, dir.Index, s.options.PollTimeout+sendTimeout)
		if parked := s.park(w, p); parked {
			return
		}
	}

	ctx, cancel := context.WithTimeout(r.Context(), s.options.PollTimeout)
	defer cancel()
	defer context.AfterFunc(s.closing, cancel)()

	sendHeader(w, dir.Index, s.options.PollTimeout+sendTimeout)
	_, _ = w.Write(p.body(ctx, dir)) // fails if the client is gone
}

// body waits for the event, and returns the response body. The body is empty if ctx is done first.
func (p *longPoll) body(ctx context.Context, dir Directory) []byte {
	e, ok := p.listener.event(ctx, p.target, p.query, dir)
	if !ok {
		return nil
	}
	body, _ := toJSON(event{Action: "create", Node: e.node(p.target.token)}) // never fails
	return body
}

// sendHeader starts the response to a long poll. It extends the http.Server's write timeout to
// cover the whole poll. The read timeout needs no extension, because it applies only until the
// request has been read.
func sendHeader(w http.ResponseWriter, index uint64, d time.Duration) {
	if r, ok := w.(*recorder); ok {
		r.polled = true
	}
	rc := http.NewResponseController(w)
	// Some ResponseWriters do not support these, and do not need them.
	_ = rc.SetWriteDeadline(time.Now().Add(d))
	setIndex(w, index)
	w.WriteHeader(http.StatusOK)
	_ = rc.Flush()
}

// event returns the registration that a client is waiting for, or false if ctx is done first. A
// failure of the store also ends the poll; the client then polls again, and gets the error. While
// it waits, a poll keeps no copy of the token in memory.
func (l *listener) event(ctx context.Context, t target, q query, dir Directory) (Entry, bool) {
	for {
		if e, ok := firstEvent(dir, t, q); ok {
			return e, true
		}
		var ok bool
		if dir, ok = l.next(ctx); !ok {
			return Entry{}, false
		}
	}
}

// firstEvent returns the first registration at or after waitIndex that matches the target. A
// recursive poll on the token matches every registration, and a poll on a member matches only that
// member's.
func firstEvent(dir Directory, t target, q query) (Entry, bool) {
	if dir.Index < q.waitIndex {
		return Entry{}, false
	}
	anyMember := t.kind == kindDir && q.recursive
	for _, e := range dir.Entries {
		thisMember := t.kind == kindMember && t.member == e.ID
		match := anyMember || thisMember
		if match && e.Index >= q.waitIndex {
			return e, true
		}
	}
	return Entry{}, false
}

// waiters counts and limits the long polls, because each one uses a connection and some memory.
type waiters struct {
	mu      sync.Mutex
	all     int
	byToken map[string]int
	byAddr  map[netip.Prefix]int
}

// waiterLimits are the limits for long polls: in total, per token, and per address.
type waiterLimits struct{ all, token, addr int }

// enter counts a long poll, or returns false if that would exceed a limit. The caller calls leave
// when the poll has ended.
func (w *waiters) enter(token string, addr netip.Prefix, limits waiterLimits) (leave func(), ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all >= limits.all || w.byToken[token] >= limits.token || w.byAddr[addr] >= limits.addr {
		return nil, false
	}

	if w.byToken == nil {
		w.byToken = map[string]int{}
		w.byAddr = map[netip.Prefix]int{}
	}

	w.all++
	w.byToken[token]++
	w.byAddr[addr]++
	return func() { w.leave(token, addr) }, true
}

func (w *waiters) leave(token string, addr netip.Prefix) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all--
	if w.byToken[token]--; w.byToken[token] == 0 {
		delete(w.byToken, token)
	}
	if w.byAddr[addr]--; w.byAddr[addr] == 0 {
		delete(w.byAddr, addr)
	}
}

func (w *waiters) count() float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return float64(w.all)
}

// A long poll lasts for minutes, during which an http.Server would keep buffers, headers and deep
// stacks for it, 30 kB in all. To save that memory, the service "parks" the poll: it hijacks the
// connection, and returns from the handler.

// canPark reports whether the response uses chunked encoding on a connection of its own, which is
// the case for a GET over HTTP/1.1.
func canPark(r *http.Request) bool {
	return r.Method == http.MethodGet && r.ProtoMajor == 1 && r.ProtoMinor == 1
}

// park hijacks the connection of a poll whose response header has been sent, and finishes the poll
// in the background. It returns false if the connection cannot be hijacked.
func (s *Server) park(w http.ResponseWriter, p *longPoll) bool {
	s.parked.Add(1) // before the http.Server stops tracking the connection, see drain
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		s.parked.Done()
		return false
	}

	p.parked = true
	ctx, cancel := context.WithCancel(s.closing)
	_ = conn.SetReadDeadline(time.Now().Add(s.options.PollTimeout))
	go func() {
		_, _ = conn.Read(make([]byte, 1)) // blocks until the client disconnects or the poll times out
		cancel()
	}()

	go func() {
		defer s.parked.Done()
		body := p.body(ctx, Directory{})
		p.end()
		finish(conn, body)
	}()

	return true
}

// finish sends the body of a parked poll, and closes its connection.
func finish(conn net.Conn, body []byte) {
	_ = conn.SetWriteDeadline(time.Now().Add(sendTimeout))
	_, _ = conn.Write(inChunks(body)) // fails if the client is gone
	conn.Close()
}

// inChunks encodes a complete body in the chunked encoding of HTTP/1.1.
func inChunks(body []byte) []byte {
	var b bytes.Buffer // never fails
	w := httputil.NewChunkedWriter(&b)
	_, _ = w.Write(body)
	_ = w.Close()
	b.WriteString("\r\n") // no trailers
	return b.Bytes()
}

// drain waits until all parked polls have finished, or ctx is done. Call it when the http.Server
// has no connections left.
func (s *Server) drain(ctx context.Context) {
	ended := make(chan struct{})
	go func() { s.parked.Wait(); close(ended) }()
	select {
	case <-ended:
	case <-ctx.Done():
	}
}
