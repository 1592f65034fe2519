package server

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"net/http/httputil"
	"time"
)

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
