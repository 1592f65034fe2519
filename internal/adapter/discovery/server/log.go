package server

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"log"
	"strings"
	"time"

	"golang.org/x/time/rate"
)

// Served describes a request that has been answered, for the access log.
type Served struct {
	What   string // new, token, size, member, health, metrics, unknown
	Method string // "other" for unusual methods
	Code   int    // the status code
	Token  string // a short hash of the token, or "" if the request has none
	Remote string // the client's address
	Took   time.Duration
	Polled bool // the request was a long poll
}

// Changed reports whether the request was a successful write.
func (s Served) Changed() bool {
	if s.Code != 200 && s.Code != 201 {
		return false
	}
	return s.What == kindNew.String() || s.Method == "PUT" || s.Method == "DELETE"
}

// tokenHash returns a short hash of the token, for logs. The token itself is not logged, because
// anyone who reads the log could then use it.
func (t target) tokenHash() string {
	if t.token == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(t.token))
	return hex.EncodeToString(sum[:4])
}

// errorLog receives the log messages of an http.Server. It reports failures of the service, such as
// a panic or a failed accept, at a limited rate. It discards messages that any client can provoke.
type errorLog struct {
	report func(error)
	limit  *rate.Limiter
}

func newErrorLog(report func(error)) *log.Logger {
	return log.New(errorLog{report, rate.NewLimiter(rate.Every(10*time.Second), 5)}, "", 0)
}

// Write receives one message, which for a panic includes the stack trace.
func (l errorLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	noise := strings.HasPrefix(text, "http: TLS handshake error") || strings.HasPrefix(text, "http: URL query contains semicolon")
	if !noise && l.limit.Allow() {
		l.report(errors.New(text))
	}
	return len(line), nil
}
