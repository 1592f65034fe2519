package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
)

// Error codes of the v2 API.
const (
	codeKeyNotFound   = 100
	codeTooMany       = 103
	codeExists        = 105
	codeReadOnly      = 107
	codeValueRequired = 200
	codeIndexNaN      = 203
	codeInvalidField  = 209
	codeInvalidForm   = 210
	codeInternal      = 300
)

// message returns etcd's text for an error code. The text for 107 differs from etcd's, which refers
// to the root directory.
func message(code int) string {
	switch code {
	case codeKeyNotFound:
		return "Key not found"
	case codeTooMany:
		return "Reached the max number of peers in the cluster"
	case codeExists:
		return "Key already exists"
	case codeReadOnly:
		return "Key is read only"
	case codeValueRequired:
		return "Value is Required in POST form"
	case codeIndexNaN:
		return "The given index in POST form is not a number"
	case codeInvalidField:
		return "Invalid field"
	case codeInvalidForm:
		return "Invalid POST form"
	default:
		return "Raft Internal Error"
	}
}

// protocolError is an error in the format of the v2 API.
type protocolError struct {
	status int
	code   int
	cause  string
	index  uint64
}

func (e *protocolError) Error() string {
	return fmt.Sprintf("%d: %s (%s)", e.code, message(e.code), e.cause)
}

func keyNotFound(key string, index uint64) error {
	return &protocolError{status: http.StatusNotFound, code: codeKeyNotFound, cause: key, index: index}
}

func invalidField(cause string) error {
	return &protocolError{status: http.StatusBadRequest, code: codeInvalidField, cause: cause}
}

// unavailable returns a temporary error, on which etcd's clients wait and retry.
func unavailable(cause string) error {
	return &protocolError{status: http.StatusServiceUnavailable, code: codeInternal, cause: cause}
}

// storeError converts a refusal by the Store to a v2 error. It returns failures of the service
// unchanged, so that they become a 500: etcd's clients retry after a 500, but not after a 4xx.
func storeError(err error, t target, index uint64) error {
	switch {
	case errors.Is(err, ErrUnknownToken), errors.Is(err, ErrUnknownMember):
		return keyNotFound(t.key(), index)
	case errors.Is(err, ErrExists):
		return &protocolError{http.StatusPreconditionFailed, codeExists, t.key(), index}
	case errors.Is(err, ErrClash):
		return &protocolError{http.StatusPreconditionFailed, codeExists, t.key() + ": " + ErrClash.Error(), index}
	case errors.Is(err, ErrNoRoom):
		return &protocolError{http.StatusInsufficientStorage, codeInternal, ErrNoRoom.Error(), index}
	case errors.Is(err, ErrQuota):
		return &protocolError{http.StatusForbidden, codeTooMany, t.key() + ": " + ErrQuota.Error(), index}
	case errors.Is(err, ErrFull):
		return &protocolError{http.StatusForbidden, codeTooMany, t.key(), index}
	case errors.Is(err, ErrInitialMember):
		return &protocolError{http.StatusForbidden, codeReadOnly, t.key() + ": the slot of an initial member is never freed", index}
	}

	return err
}

// writeError responds with a v2 error. If err is a failure of the service, it is passed to
// Options.Report, and the client gets no details.
func (s *Server) writeError(w http.ResponseWriter, err error) {
	e, ok := errors.AsType[*protocolError](err)
	if !ok {
		s.options.Report(err)
		e = &protocolError{status: http.StatusInternalServerError, code: codeInternal, cause: "the store failed"}
	}

	setIndex(w, e.index)
	w.WriteHeader(e.status)
	body, _ := toJSON(struct { // strings and numbers cannot fail
		ErrorCode int    `json:"errorCode"`
		Message   string `json:"message"`
		Cause     string `json:"cause,omitempty"`
		Index     uint64 `json:"index"`
	}{e.code, message(e.code), e.cause, e.index})
	_, _ = w.Write(body) // fails if the client is gone
}

// event is the body of a successful v2 response.
type event struct {
	Action   string `json:"action"`
	Node     *node  `json:"node"`
	PrevNode *node  `json:"prevNode,omitempty"`
}

type node struct {
	Key           string  `json:"key"`
	Dir           bool    `json:"dir,omitempty"`
	Value         *string `json:"value,omitempty"`
	Nodes         []*node `json:"nodes,omitempty"`
	ModifiedIndex uint64  `json:"modifiedIndex"`
	CreatedIndex  uint64  `json:"createdIndex"`
}

func (e Entry) node(token string) *node {
	return &node{
		Key:           target{kind: kindMember, token: token, member: e.ID}.key(),
		Value:         &e.Value,
		ModifiedIndex: e.Index,
		CreatedIndex:  e.Index,
	}
}

// setIndex sets the headers of a v2 response. The service does not use raft, so it sends the
// token's index and a constant term.
func setIndex(w http.ResponseWriter, index uint64) {
	value := strconv.FormatUint(index, 10)
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("X-Etcd-Index", value)
	h.Set("X-Raft-Index", value)
	h.Set("X-Raft-Term", "1")
}

// toJSON encodes v as JSON, without escaping HTML characters.
func toJSON(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return b.Bytes(), err
}

// writeEvent responds with an event, or returns a 503 if too many large responses are being sent.
func (s *Server) writeEvent(w http.ResponseWriter, r *http.Request, status int, index uint64, e event) error {
	body, err := toJSON(e)
	if err != nil {
		return err
	}

	end, ok := s.responses.begin(addressKey(r.RemoteAddr), len(body))
	if !ok {
		w.Header().Set("Retry-After", "1")
		return unavailable("too many large responses are being sent")
	}
	defer end()

	setIndex(w, index)
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails if the client is gone
	return nil
}

func writeText(w http.ResponseWriter, text string) error {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, text)
	return nil
}

// Limits for the memory that large responses occupy, in total and per address. A slow client keeps
// its response in memory until the connection's write timeout expires.
const (
	largeResponse           = 16 << 10 // smaller responses are covered by the limits on connections
	maxResponseBytes        = 64 << 20
	maxResponseBytesPerAddr = maxResponseBytes / 4
)

// responseBudget counts and limits the bytes of the large responses that are being sent.
type responseBudget struct {
	limit, limitPerAddr int

	mu     sync.Mutex
	all    int
	byAddr map[netip.Prefix]int
}

// newResponseBudget applies the limit per address only if requests are rate-limited too. A service
// without a rate limit may be behind a load balancer, where all clients have the same address.
func newResponseBudget(rate float64) *responseBudget {
	if rate <= 0 {
		return &responseBudget{limit: maxResponseBytes, limitPerAddr: maxResponseBytes}
	}
	return &responseBudget{limit: maxResponseBytes, limitPerAddr: maxResponseBytesPerAddr}
}

// begin reserves n bytes for a response, or returns false if that would exceed a limit. The caller
// calls end when the response has been sent.
func (b *responseBudget) begin(addr netip.Prefix, n int) (end func(), ok bool) {
	if n < largeResponse {
		return func() {}, true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.all+n > b.limit || b.byAddr[addr]+n > b.limitPerAddr {
		return nil, false
	}
	b.add(addr, n)
	return func() { b.end(addr, n) }, true
}

func (b *responseBudget) end(addr netip.Prefix, n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(addr, -n)
}

func (b *responseBudget) add(addr netip.Prefix, n int) {
	if b.byAddr == nil {
		b.byAddr = map[netip.Prefix]int{}
	}
	b.all += n
	b.byAddr[addr] += n
	if b.byAddr[addr] == 0 {
		delete(b.byAddr, addr)
	}
}
