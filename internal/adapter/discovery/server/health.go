package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
)

// noSpaceTime is how long the service reports itself unhealthy after a write has failed for lack of
// space. This state must expire by itself, because only another write could show that there is
// space again, and there may be none.
const noSpaceTime = time.Minute

// fullReportInterval is the minimum time between two reports that the store is full. Rejected
// clients keep retrying, and would otherwise flood the log.
const fullReportInterval = time.Minute

// healthCacheTime is how long a health check reuses the result of reading the store.
const healthCacheTime = time.Second

// health tracks whether the store can be read and written.
type health struct {
	mu             sync.Mutex
	noSpaceAt      time.Time // time of the last write, if that failed for lack of space
	fullReportedAt time.Time // time of the last report of a full store

	reading sync.Mutex
	checked time.Time
	readErr error
}

// recordWrite records the result of a write, and returns err unchanged.
func (h *health) recordWrite(err error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case errors.Is(err, ErrNoSpace):
		h.noSpaceAt = time.Now()
	case err == nil:
		h.noSpaceAt = time.Time{}
	}
	return err
}

// allowFullReport reports whether it is time to report a full store again, and if so, restarts the
// interval.
func (h *health) allowFullReport() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(h.fullReportedAt) < fullReportInterval {
		return false
	}
	h.fullReportedAt = time.Now()
	return true
}

// recordWrite records the result of a write, and returns err unchanged. It also reports a full
// store, because only the operator can fix that.
func (s *Server) recordWrite(err error) error {
	if errors.Is(err, ErrNoRoom) && s.health.allowFullReport() {
		s.options.Report(err)
	}
	return s.health.recordWrite(err)
}

func (h *health) checkSpace() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(h.noSpaceAt) < noSpaceTime {
		return ErrNoSpace
	}
	return nil
}

// checkHealth serves /health. The service is healthy if the store can be read, and no recent write
// has failed for lack of space.
func (s *Server) checkHealth(w http.ResponseWriter, r *http.Request) error {
	err := s.health.checkSpace()
	if err == nil {
		err = s.health.cachedRead(func() error { return s.readStore(context.WithoutCancel(r.Context())) })
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return nil
	}
	return writeText(w, "OK")
}

// cachedRead runs check, or returns its previous result if that is less than healthCacheTime old. The
// cache protects the store, because health checks are not rate-limited.
func (h *health) cachedRead(check func() error) error {
	h.reading.Lock()
	defer h.reading.Unlock()
	if time.Since(h.checked) > healthCacheTime {
		h.readErr = check()
		h.checked = time.Now()
	}
	return h.readErr
}

// readStore tests the store by reading a token that does not exist.
func (s *Server) readStore(ctx context.Context) error {
	_, err := s.store.Load(ctx, strings.Repeat("0", registry.TokenLen))
	if err == nil || errors.Is(err, ErrUnknownToken) {
		return nil
	}
	s.options.Report(fmt.Errorf("health: %w", err))
	return errors.New("the store cannot be read")
}
