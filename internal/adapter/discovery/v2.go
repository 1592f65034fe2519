package discovery

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"

	client "go.etcd.io/etcd/client/v2"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
	"github.com/sttts/elastic-etcd/joiner"
)

// maxEntries limits the number of registrations in one token, counting the initial members and all
// hosts that join later.
const maxEntries = 10000

// V2 is a token on a discovery service that implements etcd's v2 keys API. etcd 2.3 to 3.6 use such
// a token with --discovery=URL.
type V2 struct {
	token   string // the URL as given, which is also etcd's cluster token (embed/config.go, PeerURLsMapAndToken)
	service string // scheme and host, for errors
	path    string
	keys    client.KeysAPI
	index   atomic.Uint64 // the service's index at the last read
}

// NewV2 validates a discovery URL and reads the TLS files that c names. It sends no request.
func NewV2(rawURL string, c Config) (*V2, error) {
	u, err := parse(rawURL)
	if err != nil {
		return nil, err
	}
	t, err := newTransport(c)
	if err != nil {
		return nil, err
	}
	return connect(rawURL, u, t)
}

func connect(rawURL string, u *url.URL, t client.CancelableTransport) (*V2, error) {
	// Every request includes the query string of the URL, as it does in etcd 2.3 to 3.6.
	endpoint := &url.URL{Scheme: u.Scheme, Host: u.Host, RawQuery: u.RawQuery}
	api, err := client.New(client.Config{Endpoints: []string{endpoint.String()}, Transport: t, CheckRedirect: checkRedirect})
	if err != nil {
		return nil, invalidURL(rawURL, reason(err))
	}
	return &V2{token: rawURL, service: u.Scheme + "://" + u.Host, path: u.Path, keys: client.NewKeysAPIWithPrefix(api, "")}, nil
}

// parse parses and validates a discovery URL.
func parse(rawURL string) (*url.URL, error) {
	u, err := url.Parse(rawURL)
	switch {
	case err != nil:
		return nil, invalidURL(rawURL, "it cannot be parsed")
	case u.Scheme != "http" && u.Scheme != "https":
		return nil, invalidURL(rawURL, "the scheme must be http or https")
	case u.User != nil:
		// etcd never sends these credentials. Moreover, the URL is also the cluster token, so they
		// would end up in configuration files and logs.
		return nil, invalidURL(rawURL, "a user or password in it is not supported")
	case u.Hostname() == "":
		return nil, invalidURL(rawURL, "there is no host")
	case path.Clean("/"+u.Path) == "/":
		return nil, invalidURL(rawURL, "it has no token after the host name")
	}

	return u, nil
}

// invalidURL returns the error for an invalid discovery URL. The message omits the URL if it might
// contain a password.
func invalidURL(rawURL, why string) error {
	if strings.Contains(rawURL, "@") {
		return fmt.Errorf("the discovery URL is not valid: %s", why)
	}
	return fmt.Errorf("discovery URL %s is not valid: %s", quote(joiner.ShownToken(rawURL)), why)
}

// Look reads the token's size and its registrations. If that fails, the Error field of the result
// says why. Look takes at most twice requestTimeout.
func (v *V2) Look(ctx context.Context) joiner.Discovery {
	d := joiner.Discovery{Kind: joiner.KindV2, Token: v.token}
	var err error
	d.Size, d.Invalid, err = v.size(ctx)
	if err == nil {
		d.Entries, err = v.entries(ctx)
	}

	if err == nil {
		return d
	}

	d.Size = 0
	d.Entries = nil
	d.Invalid = ""
	d.Missing = hasCode(err, client.ErrorCodeKeyNotFound)
	if !d.Missing {
		d.Error, d.Refuses = v.service+": "+v.reason(err), hasCode(err, client.ErrorCodeUnauthorized) || isPermanentTLSError(cause(err))
	}

	return d
}

func (v *V2) size(ctx context.Context) (size int, invalid string, err error) {
	n, err := v.get(ctx, path.Join("/", v.path, registry.Size))
	if err != nil {
		return 0, "", err
	}
	size, invalid = parseSize(n.Value)
	return size, invalid, nil
}

// parseSize parses the size of a token. The size never changes, so retrying does not help if it is
// invalid.
func parseSize(value string) (size int, invalid string) {
	n, err := strconv.ParseUint(value, 10, 31)
	if err != nil || n < 1 || n > joiner.MaxDiscoverySize {
		return 0, fmt.Sprintf("its size is %s, not a number from 1 to %d: make a new token", quote(value), joiner.MaxDiscoverySize)
	}
	return int(n), ""
}

func (v *V2) entries(ctx context.Context) ([]joiner.Entry, error) {
	n, err := v.get(ctx, v.path)
	if err != nil {
		return nil, err
	}
	return entries(n.Nodes)
}

// entries returns the registrations in the order of their creation. It skips exactly the nodes that
// etcd's own discovery client skips, so that both agree on who the initial members are. Any other
// node occupies a slot, even a directory.
func entries(nodes client.Nodes) ([]joiner.Entry, error) {
	if len(nodes) > maxEntries {
		return nil, fmt.Errorf("%d registrations are too many (at most %d)", len(nodes), maxEntries)
	}

	kept := make(client.Nodes, 0, len(nodes))
	for _, n := range nodes {
		if n == nil {
			return nil, errors.New("one of the registrations is null")
		}
		if path.Base(n.Key) != path.Dir(registry.Size) {
			kept = append(kept, n)
		}
	}

	sort.SliceStable(kept, func(i, j int) bool { return kept[i].CreatedIndex < kept[j].CreatedIndex })
	found := make([]joiner.Entry, len(kept))
	for i, n := range kept {
		found[i] = joiner.Entry{Key: path.Base(n.Key), Value: n.Value}
	}

	return found, nil
}

// get reads a key with a quorum read, because a member of the discovery service that lags behind or
// is partitioned could miss registrations, or the whole token. Services that have no notion of a
// quorum, such as today's discovery.etcd.io, ignore the option.
func (v *V2) get(ctx context.Context, key string) (*client.Node, error) {
	resp, err := v.keys.Get(ctx, key, &client.GetOptions{Quorum: true})
	if err != nil {
		return nil, err
	}
	if resp.Node == nil {
		return nil, errors.New("the answer contains no node")
	}
	v.index.Store(resp.Index)
	return resp.Node, nil
}

// Register creates a registration, and never overwrites an existing one. If the key already has the
// same value, an earlier run wrote it, and Register succeeds. If it has a different value, Register
// returns an error.
func (v *V2) Register(ctx context.Context, e joiner.Entry) error {
	key := path.Join("/", v.path, e.Key)
	_, err := v.keys.Create(ctx, key, e.Value)
	if hasCode(err, client.ErrorCodeNodeExist) {
		return v.checkExisting(ctx, key, e)
	}
	return v.registerError(e, err)
}

func (v *V2) checkExisting(ctx context.Context, key string, e joiner.Entry) error {
	n, err := v.get(ctx, key)
	if hasCode(err, client.ErrorCodeKeyNotFound) {
		err = errors.New("another initial member has the same name or peer URL")
	}
	if err == nil && n.Value != e.Value {
		err = fmt.Errorf("it is already registered as %s", quote(n.Value))
	}
	return v.registerError(e, err)
}

func (v *V2) registerError(e joiner.Entry, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("register %s as %s with %s: %s", quote(e.Value), quote(e.Key), v.service, v.reason(err))
}

// reason describes why a request failed. It shortens the token, which etcd's error messages contain
// as part of the key.
func (v *V2) reason(err error) string {
	return hideToken(reason(err), path.Base(v.path))
}

// hideToken shortens the token wherever it is an element of a path in s. Longer names that merely
// start with the token are left alone.
func hideToken(s, token string) string {
	before, after, found := strings.Cut(s, "/"+token)
	if !found {
		return s
	}
	shown := joiner.ShownToken(token)
	if next, _ := utf8.DecodeRuneInString(after); unicode.IsLetter(next) || unicode.IsDigit(next) {
		shown = token
	}
	return before + "/" + shown + hideToken(after, token)
}

// Follow watches the token with long polls, and calls notify for each registration that was made
// after the last Look. It returns when ctx is done, when a poll fails before its timeout, or if the
// service does not support long polls, and answers them immediately like an ordinary read.
func (v *V2) Follow(ctx context.Context, notify func()) {
	events := v.keys.Watcher(v.path, &client.WatcherOptions{AfterIndex: v.index.Load(), Recursive: true})
	for {
		start := time.Now()
		event, err := events.Next(ctx)
		timedOut := time.Since(start) >= requestTimeout
		switch {
		case ctx.Err() != nil, err != nil && !timedOut, err == nil && event.Action == "get":
			return
		case err == nil:
			notify()
		}
	}
}
