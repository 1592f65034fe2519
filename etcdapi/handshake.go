package etcdapi

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync"
	"syscall"

	"github.com/sttts/elastic-etcd/certfile"
)

// tlsError is a TLS failure. The server is reachable, but nothing can be learned from it about the cluster.
type tlsError struct{ err error }

func (e tlsError) Error() string { return "TLS failure: " + e.err.Error() }
func (e tlsError) Unwrap() error { return e.err }

// hangUp is a connection that the server closed right after the handshake. The server
// may have rejected the certificate or crashed.
type hangUp struct{ err error }

func (h hangUp) Error() string {
	return "the server closed the connection right after the TLS handshake, as if it rejected the client certificate: " + h.err.Error()
}
func (h hangUp) Unwrap() error { return h.err }

// connectError is the error of a request for which no connection could be established.
type connectError struct{ error }

func (u connectError) Unwrap() error { return u.error }

// withValidityHint adds a hint to err if this host's certificate is expired or not yet valid, and that may
// have caused the error. The server's TLS alert does not always say so, and often does not arrive at all.
func withValidityHint(err error, dates *certfile.Dates) error {
	certificateRejected := err != nil && certfile.BlamesCertificate(err)
	if errors.As(err, new(hangUp)) || certificateRejected {
		return dates.Blame(err)
	}
	return err
}

// handshake records how the TLS handshake of one request ended.
type handshake struct {
	mu       sync.Mutex // protects the fields below
	lookup   string     // the name that is being resolved
	accepted bool       // the port has accepted the connection
	done     bool
	err      error
	answered bool
}

func (h *handshake) watch(ctx context.Context) context.Context {
	accept := func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.accepted = true
	}
	setLookup := func(name string) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.lookup = name
	}
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		DNSStart: func(info httptrace.DNSStartInfo) { setLookup(info.Host) },
		DNSDone: func(info httptrace.DNSDoneInfo) {
			if info.Err == nil {
				setLookup("")
			}
		},
		TLSHandshakeStart: accept,
		GotConn:           func(httptrace.GotConnInfo) { accept() },
		TLSHandshakeDone: func(_ tls.ConnectionState, err error) {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.done, h.err = true, err
		},
		GotFirstResponseByte: func() {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.answered = true
		},
	})
}

// explain classifies the error of a request, to tell a TLS failure from an unreachable server. It replaces
// a timeout by its cause.
func (h *handshake) explain(ctx context.Context, err error) error {
	if outer := (*url.Error)(nil); errors.As(err, &outer) {
		err = outer.Err // the caller adds the URL
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case !h.accepted && h.lookup != "" && ctx.Err() != nil: // do not mistake a DNS timeout for a timeout of the member
		return connectError{&net.DNSError{Name: h.lookup, Err: context.Cause(ctx).Error(), UnwrapErr: context.Cause(ctx), IsTimeout: true}}
	case !h.accepted:
		return connectError{cmp.Or(context.Cause(ctx), err)}
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case isAlert(err), h.done && isHandshakeRejection(h.err):
		return tlsError{err}
	case h.done && h.err == nil && !h.answered:
		// With TLS 1.3 the client finishes the handshake before the server has checked
		// the certificate. The alert is often lost.
		return tlsError{hangUp{err}}
	case strings.Contains(err.Error(), "malformed HTTP"): // net/http has no error type for it
		return errors.New("the port does not speak HTTP")
	}
	return err
}

// isAlert reports whether an error is a TLS alert, which may also arrive after the handshake.
func isAlert(err error) bool {
	op := (*net.OpError)(nil)
	if !errors.As(err, &op) {
		return false
	}
	return op.Op == "remote error" || op.Op == "local error"
}

// isHandshakeRejection reports whether a handshake failed because of what the server sent, as opposed to a timeout or
// a lost connection.
func isHandshakeRejection(err error) bool {
	timeout := net.Error(nil)
	switch {
	case err == nil, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return false
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return false
	case errors.As(err, &timeout) && timeout.Timeout():
		return false
	}
	return true
}
