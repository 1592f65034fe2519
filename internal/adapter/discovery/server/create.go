package server

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
)

// defaultSize is the default of discovery.etcd.io.
const defaultSize = 3

// create creates a token and responds with its URL. The response has no trailing newline, because
// scripts use it verbatim.
func (s *Server) create(w http.ResponseWriter, r *http.Request, f form) error {
	if !s.mayCreate(r) {
		w.Header().Set("WWW-Authenticate", "Bearer")
		http.Error(w, "new discovery tokens need a bearer token", http.StatusUnauthorized)
		return nil
	}

	if !s.newRate.allow(r.RemoteAddr, time.Now()) {
		w.Header().Set("Retry-After", "10")
		http.Error(w, "too many new discovery tokens from this address", http.StatusTooManyRequests)
		return nil
	}

	size, err := s.parseSize(f.Get("size"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return nil
	}

	base, err := s.baseURL(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return nil
	}

	token := registry.NewToken()
	secret, hash := newSecret()
	if err := s.recordWrite(s.store.Create(r.Context(), token, NewToken{Size: size, By: quotaAddress(r.RemoteAddr), Secret: hash})); err != nil {
		return writeCreateError(w, err)
	}

	w.Header().Set(registry.SecretHeader, secret)
	return writeText(w, base+"/"+token)
}

// writeCreateError responds to the client if the store is full or the quota is exhausted. It
// returns any other error, which is a failure of the service.
func writeCreateError(w http.ResponseWriter, err error) error {
	switch {
	case errors.Is(err, ErrNoRoom):
		http.Error(w, ErrNoRoom.Error(), http.StatusInsufficientStorage)
	case errors.Is(err, ErrQuota):
		http.Error(w, quotaText, http.StatusTooManyRequests)
	default:
		return err
	}
	return nil
}

// quotaText tells the client what it, or the operator, can do about an exhausted quota.
const quotaText = "this address has reached its limit for discovery tokens: " +
	"delete some (elastic-etcd discovery delete), or ask the operator to raise --address-tokens or --address-limit"

func (s *Server) mayCreate(r *http.Request) bool {
	if s.options.MayCreate == nil {
		return true
	}
	sent, found := bearer(r)
	return found && s.options.MayCreate(sent)
}

func (s *Server) parseSize(value string) (int, error) {
	if value == "" {
		return min(defaultSize, s.options.MaxSize), nil
	}
	size, err := strconv.ParseUint(value, 10, 31)
	if err != nil || size < 1 || size > uint64(s.options.MaxSize) {
		return 0, fmt.Errorf("size %.40q: expected a number of members from 1 to %d", value, s.options.MaxSize)
	}
	return int(size), nil
}

// baseURL returns the configured base URL, or else the one that the client used. X-Forwarded
// headers are ignored, because any client can send them.
func (s *Server) baseURL(r *http.Request) (string, error) {
	if s.options.BaseURL != "" {
		return s.options.BaseURL, nil
	}
	if !isHost(r.Host) {
		return "", fmt.Errorf("host %.80q: not a host name or address with an optional port", r.Host)
	}
	if r.TLS != nil {
		return "https://" + r.Host, nil
	}
	return "http://" + r.Host, nil
}

// isHost validates a Host header. That is necessary because the client chooses it, and the response
// contains it.
func isHost(hostport string) bool {
	host, port, err := net.SplitHostPort(hostport)
	if err != nil {
		host = hostport
		port = "80"
		if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
			host = host[1 : len(host)-1]
		}
	}

	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return false
	}

	if strings.HasPrefix(hostport, "[") {
		addr, err := netip.ParseAddr(host)
		return err == nil && addr.Is6() && addr.Zone() == ""
	}

	return isHostName(host)
}

// isHostName accepts DNS names and IPv4 addresses. It allows underscores, because container
// networks use them in names.
func isHostName(host string) bool {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	if len(host) > 253 {
		return false
	}
	for label := range strings.SplitSeq(strings.TrimSuffix(host, "."), ".") {
		if label == "" || len(label) > 63 || strings.Trim(label, letters) != "" {
			return false
		}
	}
	return true
}
