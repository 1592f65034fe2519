package server

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
)

// exhausted is a listener that has no file descriptor for its first connection.
type exhausted struct {
	net.Listener
	failed bool
}

func (e *exhausted) Accept() (net.Conn, error) {
	if !e.failed {
		e.failed = true
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	}
	return e.Listener.Accept()
}

// panicking is a store with a bug.
type panicking struct{ Store }

func (panicking) Load(context.Context, string) (Directory, error) { panic("a bug") }

// TestServeReportsErrors: errors outside of requests are reported, too.
func TestServeReportsErrors(t *testing.T) {
	reported := make(chan error, 10)
	s, err := New(panicking{}, Options{Report: func(err error) { reported <- err }})
	if err != nil {
		t.Fatal(err)
	}

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Serve(ctx, &exhausted{Listener: l}, s) }()
	if resp, err := http.Get("http://" + l.Addr().String() + "/" + strings.Repeat("0", 32)); err == nil {
		t.Errorf("answered %s", resp.Status)
		resp.Body.Close()
	}

	for _, want := range []string{"Accept error: accept: too many open files", "a bug"} {
		if err := <-reported; !strings.Contains(err.Error(), want) {
			t.Errorf("reported %v, want %s", err, want)
		}
	}

	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// TestErrorLogIsRateLimited: clients cannot fill the log.
func TestErrorLogIsRateLimited(t *testing.T) {
	var reported []error
	log := newErrorLog(func(err error) { reported = append(reported, err) })
	for range 100 {
		log.Print("http: TLS handshake error from 10.0.0.1:1: EOF")
		log.Print("http: URL query contains semicolon, which is no longer a supported separator")
	}

	if err := errors.Join(reported...); err != nil {
		t.Errorf("reported %v", err)
	}

	for range 100 {
		log.Print("http: panic serving 10.0.0.1:1: a bug\nmore")
	}

	if len(reported) == 0 || len(reported) > 10 || reported[0].Error() != "http: panic serving 10.0.0.1:1: a bug\nmore" {
		t.Errorf("reported %d: %v", len(reported), errors.Join(reported...))
	}
}
