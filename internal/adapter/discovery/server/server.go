// Package server is a discovery service for etcd. It implements the v2 protocol of
// discovery.etcd.io, as far as the discovery clients of etcd 2.3 to 3.6 and of elastic-etcd
// (package discovery) use it. Tokens are kept in a Store: either a FileStore, or an etcd cluster
// (package etcdstore).
//
// A request to /new?size=N creates a token. Members register under it with a create-only PUT. The
// first N registrations, in the order of their createdIndex, take the N slots of the initial
// members, which bootstrap the cluster. A token is "complete" once all N slots are taken. (Exported
// names and metrics call an initial member a "founder".) If two initial members saw different
// lists, they would bootstrap different clusters. Some rules are therefore stricter than in etcd's
// v2 key space:
//
//   - A registration never changes. A PUT on an existing member fails with 412 and errorCode 105,
//     regardless of prevExist. The one exception is a PUT without prevExist and with the same
//     value, which gets 200 so that a client can retry after a lost response. Conditions
//     (prevValue, prevIndex, prevExist=true), ttl and dir fail with 400 and errorCode 209.
//   - An initial member that has the name or a peer URL of another initial member is rejected with
//     412 and errorCode 105, and does not take a slot.
//   - The first N slots are never freed: a DELETE of one fails with 403 and errorCode 107. Later
//     registrations can be deleted. Watchers are not notified of deletions, because etcd's client
//     treats every event as a new member.
//
// The response to /new also contains an admin secret, in the header registry.SecretHeader. A DELETE
// of the token with that secret as the bearer token deletes the whole token.
//
// A browser gets HTML pages instead of the protocol, see isBrowser.
package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Options configure a Server. The zero value is usable.
type Options struct {
	// BaseURL is the absolute http or https URL to which /new appends the token. Default: the
	// scheme and Host of the request.
	BaseURL string

	// PollTimeout limits a long poll. When it expires, the poll ends with an empty 200, and etcd's
	// clients poll again. Default: 5 minutes.
	PollTimeout time.Duration

	// MaxSize limits the cluster size of a token. Default: the maximum that hosts accept.
	MaxSize int

	// MaxEntries limits the number of registrations in a token, including those of hosts that join
	// later. Default: 1000. It is raised to MaxSize if that is greater.
	MaxEntries int

	// MaxValue limits the length of a registration, in bytes. Default: 2048.
	MaxValue int

	// MayCreate reports whether a client with this bearer token is allowed to create discovery
	// tokens. Default: every client is allowed to.
	MayCreate func(bearer string) bool

	// MayDelete reports whether this bearer token belongs to the operator, who is allowed to delete
	// any token. Default: a token can be deleted only with its own admin secret.
	MayDelete func(bearer string) bool

	// Limits for concurrent long polls: in total, per token, and per remote address (an IPv4
	// address or an IPv6 /64). A poll over the limit gets a 503, on which etcd's clients back off.
	// Default: 20000, 1000 and 5000. If Rate is not set, as is usual behind a load balancer, there
	// is no default limit per address.
	MaxWaiters, MaxWaitersPerToken, MaxWaitersPerAddress int

	// Rate limits the requests per second of one remote address, and NewRate limits the tokens that
	// it creates per second. Both allow a burst of ten seconds' worth. A request over the limit
	// gets a 503, on which etcd's clients back off, or a 429 if it exceeds NewRate for a new token.
	//
	// NewRate also limits the number of registrations that an address deletes per second. The burst
	// allows deleting all registrations of one discovery token at once. Default: no limits.
	Rate, NewRate float64

	// Version is the version of the program, and Ages are the ages at which tokens expire. Both are
	// used only for metrics.
	Version string
	Ages    Ages

	// Served is called with a description of each request, after it has been answered.
	Served func(Served)

	// Report is called for every failure of the service: for requests that got a 500, for errors of
	// Serve, and at most once a minute while the store is full.
	Report func(error)
}

func (o Options) withDefaults() Options {
	setDefault(&o.PollTimeout, 5*time.Minute)
	setDefault(&o.MaxSize, joiner.MaxDiscoverySize)
	setDefault(&o.MaxEntries, 1000)
	setDefault(&o.MaxValue, maxValue)
	setDefault(&o.MaxWaiters, 20000)
	setDefault(&o.MaxWaitersPerToken, 1000)
	if o.Rate <= 0 {
		setDefault(&o.MaxWaitersPerAddress, o.MaxWaiters)
	}

	setDefault(&o.MaxWaitersPerAddress, 5000)
	o.MaxEntries = max(o.MaxEntries, o.MaxSize)
	if o.Report == nil {
		o.Report = func(error) {}
	}

	if o.Served == nil {
		o.Served = func(Served) {}
	}

	return o
}

// maxValue is the default limit for the value of a registration, in bytes.
const maxValue = 2048

func setDefault[T int | time.Duration](v *T, def T) {
	if *v <= 0 {
		*v = def
	}
}

// Server is the discovery service as an http.Handler.
type Server struct {
	store      Store
	options    Options
	waiters    waiters
	parked     sync.WaitGroup // long polls that have taken over their connection, see park
	broadcasts broadcasts
	rates      *rates // for all requests
	newRate    *rates // for new tokens
	responses  *responseBudget
	health     health
	metrics    metrics
	totals     totals
	closing    context.Context // done when long polls must end
	close      context.CancelFunc

	removals *rates // for deleted registrations
	uses     *uses
	pages    pages
}

// New returns a service for the store, which the caller must close. It fails if BaseURL is invalid.
func New(store Store, options Options) (*Server, error) {
	public, err := cleanBaseURL(options.BaseURL)
	if err != nil {
		return nil, err
	}

	options = options.withDefaults()
	options.BaseURL = public
	s := &Server{
		store:      store,
		broadcasts: broadcasts{store: store},
		options:    options,
		rates:      newRates(options.Rate),
		newRate:    newRates(options.NewRate),
		responses:  newResponseBudget(options.Rate),
	}
	s.uses = newUses()
	s.pages = newPages()
	s.removals = newBuckets(options.NewRate, options.MaxEntries+1)
	s.metrics = newMetrics(s)
	s.closing, s.close = context.WithCancel(context.Background())
	return s, nil
}

// Check returns an error if New would reject the options.
func (o Options) Check() error {
	_, err := cleanBaseURL(o.BaseURL)
	return err
}

func cleanBaseURL(public string) (string, error) {
	if public == "" {
		return "", nil
	}

	u, err := url.Parse(public)
	if err != nil {
		return "", fmt.Errorf("base URL of the discovery service: %w", err)
	}

	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	noExtras := u.User == nil && u.RawQuery == "" && u.Fragment == "" && !u.ForceQuery
	if !isHTTP || !isHost(u.Host) || !noExtras {
		return "", fmt.Errorf("base URL of the discovery service %q: expected http(s)://host[:port][/path]", u.Redacted())
	}

	return strings.TrimRight(public, "/"), nil
}

// Close ends all running long polls with an empty response. New long polls get a 503, on which
// etcd's clients back off and retry. Other requests are still served, so that the HTTP server can
// drain.
func (s *Server) Close() { s.close() }

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	start := time.Now()
	t, _ := parsePath(r.URL.EscapedPath())
	out := &recorder{ResponseWriter: w}
	s.answer(out, r, t)
	done := Served{
		What:   t.kind.String(),
		Method: knownMethod(r.Method),
		Code:   out.status(),
		Token:  t.tokenHash(),
		Remote: r.RemoteAddr,
		Took:   time.Since(start),
		Polled: out.polled,
	}
	s.metrics.count(done)
	s.options.Served(done)
}

func (s *Server) answer(w http.ResponseWriter, r *http.Request, t target) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if isBrowser(r, t) {
		s.browse(w, r, t)
		return
	}

	if t.kind == 0 {
		s.writeError(w, keyNotFound(r.URL.EscapedPath(), 0))
		return
	}

	if allowed := t.kind.methods(); !slices.Contains(allowed, r.Method) {
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		http.Error(w, "method not allowed", http.StatusMethodNotAllowed)
		return
	}

	if t.isRateLimited() && !s.rates.allow(r.RemoteAddr, time.Now()) {
		w.Header().Set("Retry-After", "1")
		s.writeError(w, unavailable("too many requests from this address"))
		return
	}

	if err := s.dispatch(w, r, t); err != nil {
		s.writeError(w, err)
	}
}

func (s *Server) dispatch(w http.ResponseWriter, r *http.Request, t target) error {
	switch t.kind {
	case kindHealth:
		return s.checkHealth(w, r)
	case kindMetrics:
		s.metrics.handler.ServeHTTP(w, r)
		return nil
	}

	form, err := s.parseForm(w, r)
	if err != nil {
		return err
	}

	switch {
	case t.kind == kindNew:
		return s.create(w, r, form)
	case r.Method == http.MethodPut:
		return s.register(w, r, t, form)
	case r.Method == http.MethodDelete && t.kind == kindDir:
		return s.deleteToken(w, r, t)
	case r.Method == http.MethodDelete:
		return s.remove(w, r, t, form)
	default:
		return s.read(w, r, t, form)
	}
}

// parseForm parses the query and the body. The limit for the body allows for URL encoding, which
// can triple the length of the value, plus 1024 bytes for the other fields.
func (s *Server) parseForm(w http.ResponseWriter, r *http.Request) (form, error) {
	r.Body = http.MaxBytesReader(w, r.Body, int64(3*s.options.MaxValue+1024))
	err := r.ParseForm()
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return form{}, &protocolError{
			status: http.StatusRequestEntityTooLarge,
			code:   codeInvalidForm,
			cause:  fmt.Sprintf("the body is longer than %d bytes", tooLarge.Limit),
		}
	}

	if errors.Is(err, os.ErrDeadlineExceeded) {
		w.Header().Set("Connection", "close")
		return form{}, unavailable("timed out while reading the request body") // after a 4xx, etcd would not retry
	}

	if err != nil {
		return form{}, &protocolError{status: http.StatusBadRequest, code: codeInvalidForm, cause: err.Error()}
	}

	return form{r.Form}, nil
}
