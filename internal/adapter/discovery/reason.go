package discovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"unicode"

	client "go.etcd.io/etcd/client/v2"

	"github.com/sttts/elastic-etcd/internal/util/certfile"
)

// reason describes in one line why a request failed. The text never contains a user name or
// password, which the URL of a proxy might include.
func reason(err error) string {
	err = cause(err)
	if via, ok := errors.AsType[viaProxy](err); ok {
		return via.text(reason(via.err))
	}

	var dns *net.DNSError
	var etcd client.Error
	var timeout net.Error
	switch {
	case errors.Is(err, context.Canceled):
		return "the request was canceled"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout():
		return "no complete answer in time"
	case errors.As(err, &dns):
		return fmt.Sprintf("the host %s cannot be resolved", quote(dns.Name))
	case errors.Is(err, syscall.ECONNREFUSED):
		return "connection refused"
	case strings.Contains(err.Error(), "tls: "): // TLS errors have many types, some of them unexported
		// net/http adds a prefix if it reads the TLS alert before it expects a response.
		return "TLS: " + strings.TrimPrefix(strings.TrimPrefix(sanitize(err), "readLoopPeekFailLocked: "), "tls: ")
	case errors.As(err, &etcd):
		return fmt.Sprintf("the service refuses with etcd error %d: %s", etcd.Code, quote(etcd.Message+" ("+etcd.Cause+")"))
	case errors.Is(err, client.ErrInvalidJSON):
		return "the answer is JSON, but not from an etcd"
	}

	return sanitize(err)
}

// cause strips the wrappers that libraries add to an error: etcd's "cluster is unavailable", and
// the URL, which the caller adds itself.
func cause(err error) error {
	if cluster, ok := errors.AsType[*client.ClusterError](err); ok && len(cluster.Errors) > 0 {
		err = cluster.Errors[0]
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	return err
}

// hasCode reports whether the service responded with the given etcd error code.
func hasCode(err error, code int) bool {
	e, ok := errors.AsType[client.Error](err)
	return ok && e.Code == code
}

// isPermanentTLSError reports whether err is a TLS failure that a retry will not fix. An expired
// certificate is not permanent, because it may be renewed, and neither is an internal error of the
// server.
func isPermanentTLSError(err error) bool {
	text := err.Error()
	if certfile.OutOfDate(err) || strings.Contains(text, "tls: internal error") {
		return false
	}
	return strings.Contains(text, "tls: ") || errors.Is(err, http.ErrSchemeMismatch)
}

// sanitize returns the text of an error as one printable line of limited length, with credentials
// in URLs masked.
func sanitize(err error) string {
	const maxLen = 1000
	s := strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, maskCredentials(err.Error()))
	if len(s) > maxLen {
		s = strings.ToValidUTF8(s[:maxLen], "") + "..."
	}
	return s
}

// maskCredentials replaces the text between "://" and "@" in every URL. A password can contain any
// character except white space, so the last "@" of the word is the one that counts.
func maskCredentials(s string) string {
	before, rest, found := strings.Cut(s, "://")
	if !found {
		return s
	}
	word, rest := rest, ""
	if i := strings.IndexAny(word, " \t\r\n"); i >= 0 {
		word, rest = word[:i], word[i:]
	}
	if i := strings.LastIndexByte(word, '@'); i >= 0 {
		word = "xxxxx" + word[i:]
	}
	return before + "://" + word + maskCredentials(rest)
}

// quote quotes an untrusted value for a message. It limits the length, and masks credentials in
// URLs.
func quote(s string) string {
	const maxLen = 200
	s = maskCredentials(s)
	if len(s) > maxLen {
		return fmt.Sprintf("%q...", s[:maxLen])
	}
	return fmt.Sprintf("%q", s)
}
