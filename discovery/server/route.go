package server

import (
	"net/http"
	"strings"

	"github.com/sttts/elastic-etcd/discovery/registry"
)

// kind classifies the path of a request. Zero means an unknown path.
type kind int

const (
	kindNew     kind = iota + 1 // /new
	kindHealth                  // /health
	kindMetrics                 // /metrics
	kindDir                     // /<token> and /<token>/
	kindSize                    // /<token>/_config/size
	kindMember                  // /<token>/<member ID>
)

func (k kind) String() string {
	if k == 0 {
		return "unknown"
	}
	return [...]string{"new", "health", "metrics", "token", "size", "member"}[k-1]
}

// target is what a request refers to.
type target struct {
	kind          kind
	token, member string
}

// key returns the target's key as it appears in responses. As at discovery.etcd.io, it is below
// registry.Dir. Clients look only at its last element.
func (t target) key() string {
	dir := registry.Dir + "/" + t.token
	switch t.kind {
	case kindSize:
		return dir + "/" + registry.Size
	case kindMember:
		return dir + "/" + t.member
	default:
		return dir
	}
}

// parsePath parses a path in its escaped form. No valid path contains escapes, dots or double
// slashes, so attempts at path traversal never match.
func parsePath(path string) (target, bool) {
	switch path {
	case "/new":
		return target{kind: kindNew}, true
	case "/health":
		return target{kind: kindHealth}, true
	case "/metrics":
		return target{kind: kindMetrics}, true
	}
	token, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if !strings.HasPrefix(path, "/") || len(token) != registry.TokenLen || !isHex(token) {
		return target{}, false
	}
	switch {
	case rest == "":
		return target{kind: kindDir, token: token}, true
	case rest == registry.Size:
		return target{kind: kindSize, token: token}, true
	case isMemberID(rest):
		return target{kind: kindMember, token: token, member: rest}, true
	}
	return target{}, false
}

// isMemberID accepts a uint64 only in the form that %x prints. If an ID had a second spelling, one
// member could take two slots.
func isMemberID(s string) bool {
	if len(s) == 0 || len(s) > 16 || !isHex(s) {
		return false
	}
	return s[0] != '0' || s == "0"
}

func isHex(s string) bool {
	return strings.Trim(s, "0123456789abcdef") == ""
}

// methods returns the allowed HTTP methods. Members can register only with PUT, because a POST
// would create a key with a new name. HEAD is not allowed for /new, because it would create a token
// that the client never sees.
func (k kind) methods() []string {
	switch k {
	case kindNew:
		return []string{http.MethodGet, http.MethodPut, http.MethodPost}
	case kindMember:
		return []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodDelete}
	case kindDir:
		return []string{http.MethodGet, http.MethodHead, http.MethodDelete}
	default:
		return []string{http.MethodGet, http.MethodHead}
	}
}

// isRateLimited reports whether requests for the target are rate-limited. Health checks and metrics are
// not.
func (t target) isRateLimited() bool { return t.kind != kindHealth && t.kind != kindMetrics }
