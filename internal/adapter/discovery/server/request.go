package server

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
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

// form holds the fields of the query and of the body. The body takes precedence.
type form struct{ url.Values }

// boolean parses a boolean field. A missing or empty field is false.
func (f form) boolean(name string) (bool, error) {
	value := f.Get(name)
	if value == "" {
		return false, nil
	}
	b, err := strconv.ParseBool(value)
	if err != nil {
		return false, invalidField(fmt.Sprintf("invalid value for %q", name))
	}
	return b, nil
}

// checkBooleans validates boolean fields that the service accepts but ignores.
func (f form) checkBooleans(names ...string) error {
	for _, name := range names {
		if _, err := f.boolean(name); err != nil {
			return err
		}
	}
	return nil
}

// rejectFields returns an error if any of the fields is set. They request features that the service
// does not have.
func (f form) rejectFields(why string, names ...string) error {
	for _, name := range names {
		if f.Get(name) != "" {
			return invalidField(fmt.Sprintf("%q: %s", name, why))
		}
	}
	return nil
}

// registration returns the value to register, and whether the client requires that the key does not
// exist yet.
func (f form) registration(maxValue int) (value string, createOnly bool, err error) {
	if err := f.rejectFields("a registration never changes and never expires",
		"prevValue", "prevIndex", "ttl", "refresh", "dir"); err != nil {
		return "", false, err
	}

	if f.Has("prevExist") {
		exist, err := f.boolean("prevExist")
		if err != nil {
			return "", false, err
		}
		if exist || f.Get("prevExist") == "" {
			return "", false, invalidField(`"prevExist": a registration never changes, only false is accepted`)
		}
		createOnly = true
	}

	value, err = checkValue(f.Get("value"), maxValue)
	return value, createOnly, err
}

// checkValue accepts a value only if JSON encoding preserves it, and etcd accepts it as a
// registration.
func checkValue(value string, limit int) (string, error) {
	switch {
	case value == "":
		return "", &protocolError{status: http.StatusBadRequest, code: codeValueRequired, cause: "value is empty"}
	case len(value) > limit:
		return "", &protocolError{
			status: http.StatusRequestEntityTooLarge,
			code:   codeInvalidForm,
			cause:  fmt.Sprintf("value is longer than %d bytes", limit),
		}
	case !utf8.ValidString(value):
		return "", badRegistration("not UTF-8")
	}

	return value, checkRegistration(value)
}

// query holds the fields of a GET.
type query struct {
	wait, recursive, sorted bool
	waitIndex               uint64 // 0 = the next event
}

func (f form) query() (q query, err error) {
	if err := f.checkBooleans("quorum"); err != nil {
		return q, err
	}

	if err := f.rejectFields("the service sends only one event per request", "stream"); err != nil {
		return q, err
	}

	for name, flag := range map[string]*bool{"wait": &q.wait, "recursive": &q.recursive, "sorted": &q.sorted} {
		if *flag, err = f.boolean(name); err != nil {
			return q, err
		}
	}

	if index := f.Get("waitIndex"); index != "" {
		if q.waitIndex, err = strconv.ParseUint(index, 10, 64); err != nil {
			return q, &protocolError{status: http.StatusBadRequest, code: codeIndexNaN, cause: "invalid value for \"waitIndex\""}
		}
	}

	return q, nil
}
