package server

import (
	"errors"
	"log"
	"strings"
	"time"

	"golang.org/x/time/rate"
)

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
func (c errorLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	noise := strings.HasPrefix(text, "http: TLS handshake error") || strings.HasPrefix(text, "http: URL query contains semicolon")
	if !noise && c.limit.Allow() {
		c.report(errors.New(text))
	}
	return len(line), nil
}
