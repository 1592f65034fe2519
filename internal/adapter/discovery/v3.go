package discovery

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/certfile"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// V3Config identifies a token that is stored in an etcd 3 cluster. Its fields correspond to etcd's
// --discovery-* flags.
type V3Config struct {
	Token     string
	Endpoints []string

	DialTimeout, RequestTimeout, KeepAliveTime, KeepAliveTimeout time.Duration

	CA, Cert, Key      string // PEM files
	InsecureTransport  bool   // no TLS for endpoints without a scheme, unless files are given
	InsecureSkipVerify bool

	User, Password string
}

// V3 is a token of etcd's v3 discovery protocol. The etcd that stores it must not be part of the
// cluster that is being bootstrapped.
type V3 struct {
	c     V3Config
	conf  clientv3.Config
	name  string          // for messages
	dates *certfile.Dates // validity period of the client certificate

	mu     sync.Mutex // guards the fields below
	client *clientv3.Client
}

// NewV3 validates the configuration and reads the TLS files. It sends no request.
func NewV3(c V3Config) (*V3, error) {
	if err := c.check(); err != nil {
		return nil, err
	}

	conf, err := clientv3.NewClientConfig(&clientv3.ConfigSpec{
		Endpoints:          c.Endpoints,
		DialTimeout:        c.DialTimeout,
		RequestTimeout:     c.RequestTimeout,
		KeepAliveTime:      c.KeepAliveTime,
		KeepAliveTimeout:   c.KeepAliveTimeout,
		MaxCallRecvMsgSize: maxBody,
		Secure:             c.secure(),
		Auth:               &clientv3.AuthConfig{Username: c.User, Password: c.Password},
	}, zap.NewNop())
	if err != nil {
		return nil, fmt.Errorf("read the TLS files: %w", err)
	}

	return newV3(c, *conf), nil
}

func newV3(c V3Config, conf clientv3.Config) *V3 {
	conf.Logger = zap.NewNop()
	// Reconnect to an etcd that was down within seconds, not minutes.
	conf.DialOptions = []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: 200 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 2 * time.Second},
		MinConnectTimeout: c.DialTimeout,
	})}
	return &V3{
		c:     c,
		conf:  conf,
		dates: watchDates(conf.TLS, c.Cert),
		name:  fmt.Sprintf("discovery token %q at %s", joiner.ShownToken(c.Token), strings.Join(c.Endpoints, ",")),
	}
}

func (c V3Config) secure() *clientv3.SecureConfig {
	return &clientv3.SecureConfig{
		Cacert:             c.CA,
		Cert:               c.Cert,
		Key:                c.Key,
		InsecureTransport:  c.InsecureTransport,
		InsecureSkipVerify: c.InsecureSkipVerify,
	}
}

// check validates the configuration. etcd normalizes a token like a path (path.Clean). So check
// accepts only a token that this leaves unchanged, to be sure that etcd and elastic-etcd use the
// same key.
func (c V3Config) check() error {
	const maxLen = 1024
	switch {
	case c.Token == "" || len(c.Token) > maxLen:
		return fmt.Errorf("the token has %d bytes, but must have 1 to %d", len(c.Token), maxLen)
	case strings.ContainsFunc(c.Token, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Errorf("the token %s has unprintable characters", quote(joiner.ShownToken(c.Token)))
	case path.Join(registry.Dir, c.Token) != registry.Dir+"/"+c.Token:
		return fmt.Errorf("the token %s is not a plain path", quote(joiner.ShownToken(c.Token)))
	case len(c.Endpoints) == 0 || slices.Contains(c.Endpoints, ""):
		return errors.New("no discovery endpoints, or an empty one")
	case c.DialTimeout <= 0 || c.RequestTimeout <= 0:
		return errors.New("the timeouts must be longer than zero")
	}

	for _, e := range c.Endpoints {
		if strings.Contains(e, "@") {
			return errors.New("a user or password in a discovery endpoint is not supported: use --discovery-user")
		}
	}

	return nil
}

func (v *V3) key(parts ...string) string {
	return path.Join(append([]string{registry.Dir, v.c.Token}, parts...)...)
}

// Look reads the token's size and its registrations, both at the same revision.
func (v *V3) Look(ctx context.Context) joiner.Discovery {
	d := joiner.Discovery{Kind: joiner.KindV3, Source: v.name, Token: v.c.Token}
	err := v.do(ctx, func(ctx context.Context, kv clientv3.KV) error {
		return v.read(ctx, kv, &d)
	})
	if err != nil {
		d.Size = 0
		d.Entries = nil
		d.Missing = false
		d.Invalid = ""
		d.Error, d.Refuses = v.name+": "+v.reason(err), v.isPermanentDenial(err)
	}
	return d
}

func (v *V3) read(ctx context.Context, kv clientv3.KV, d *joiner.Discovery) error {
	// The prefix has no trailing slash, because etcd's own discovery client reads it without one.
	members := v.key("members")
	resp, err := kv.Txn(ctx).Then(
		clientv3.OpGet(v.key(registry.Size)),
		clientv3.OpGet(members, clientv3.WithPrefix(), clientv3.WithLimit(maxEntries+1)),
	).Commit()
	if err != nil {
		return err
	}

	size := resp.Responses[0].GetResponseRange().Kvs
	d.Missing = len(size) == 0
	if d.Missing {
		return nil
	}

	d.Size, d.Invalid = parseSize(string(size[0].Value))
	found := resp.Responses[1].GetResponseRange().Kvs
	if len(found) > maxEntries {
		return fmt.Errorf("the token has more than %d registrations", maxEntries)
	}

	d.Entries = v3Entries(members, found)
	return nil
}

// v3Entries returns the registrations in the order of their creation. It skips exactly the keys
// that etcd skips (clusterInfo.add), so that both agree on who the initial members are.
func v3Entries(prefix string, found []*mvccpb.KeyValue) []joiner.Entry {
	seen := map[string]bool{}
	kept := filter.Drop(found, func(kv *mvccpb.KeyValue) bool {
		key := strings.TrimSpace(string(kv.Key))
		if seen[key] || !strings.Contains(string(kv.Value), "=") {
			return true
		}
		seen[key] = true
		return false
	})

	slices.SortStableFunc(kept, func(a, b *mvccpb.KeyValue) int { return cmp.Compare(a.CreateRevision, b.CreateRevision) })
	list := make([]joiner.Entry, len(kept))
	for i, kv := range kept {
		key := strings.TrimPrefix(strings.TrimSpace(string(kv.Key)), prefix+"/")
		list[i] = joiner.Entry{Key: key, Value: strings.TrimSpace(string(kv.Value))}
	}

	return list
}

// Register creates a registration in one transaction. If the key already has the same value, an
// earlier run wrote it, and Register succeeds. If it has a different value, Register returns an
// error, whereas etcd itself would overwrite it.
func (v *V3) Register(ctx context.Context, e joiner.Entry) error {
	key := v.key("members", e.Key)
	err := v.do(ctx, func(ctx context.Context, kv clientv3.KV) error {
		resp, err := kv.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).
			Then(clientv3.OpPut(key, e.Value)).Else(clientv3.OpGet(key)).Commit()
		if err != nil || resp.Succeeded {
			return err
		}
		if old := resp.Responses[0].GetResponseRange().Kvs; len(old) > 0 && string(old[0].Value) != e.Value {
			return fmt.Errorf("it is already registered as %s", quote(string(old[0].Value)))
		}
		return nil
	})

	if err == nil {
		return nil
	}

	return fmt.Errorf("register %s as %s under %s: %s", quote(e.Value), quote(e.Key), v.name, v.reason(err))
}

// do runs a request with a timeout. If there is no client yet, it first connects and logs in.
func (v *V3) do(ctx context.Context, request func(context.Context, clientv3.KV) error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, v.c.DialTimeout+v.c.RequestTimeout)
	defer cancel()
	if v.client == nil {
		client, err := clientv3.New(v.conf)
		if err != nil {
			return v.explainLogin(ctx, err)
		}
		v.client = client
	}
	return request(ctx, failFastKV(v.client))
}

// failFastKV returns a KV without the client's default call options, which would make requests wait
// until a server is up.
func failFastKV(c *clientv3.Client) clientv3.KV {
	return clientv3.NewKVFromKVClient(pb.NewKVClient(c.ActiveConnection()), nil)
}

// explainLogin looks for the reason why a login got no response, which the client library does not
// report. It sends a request without credentials, and returns that request's error if the server is
// unavailable. Otherwise it returns loginErr.
func (v *V3) explainLogin(ctx context.Context, loginErr error) error {
	anonymous := v.conf
	anonymous.Username, anonymous.Password = "", ""
	client, err := clientv3.New(anonymous)
	if err != nil {
		return loginErr
	}
	defer client.Close()
	if _, err := failFastKV(client).Get(ctx, v.key(registry.Size)); status.Code(err) == codes.Unavailable {
		return err
	}
	return loginErr
}

// Close closes the connections.
func (v *V3) Close() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.client == nil {
		return nil
	}
	return v.client.Close()
}

// watchDates records the validity period of the client certificate each time the certificate is
// presented.
func watchDates(config *tls.Config, file string) *certfile.Dates {
	if config == nil || config.GetClientCertificate == nil {
		return nil
	}

	dates := &certfile.Dates{File: file}
	read := config.GetClientCertificate
	config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := read(request)
		if err == nil && pair != nil {
			dates.Show(pair)
		}
		return pair, err
	}

	return dates
}

// mayBeCausedByCertDates reports whether err may be caused by a client certificate that has expired or is
// not yet valid: the connection was lost or refused, and the certificate's dates are wrong.
func (v *V3) mayBeCausedByCertDates(err error) bool {
	return v.dates.Wrong() != "" && status.Code(err) == codes.Unavailable && !errors.As(err, new(rpctypes.EtcdError))
}

// reason describes why a request failed. It adds the validity period of the client certificate, or
// a note on invisible characters in the password, if those may be the cause.
func (v *V3) reason(err error) string {
	if v.mayBeCausedByCertDates(err) {
		return v3Reason(err) + "; " + v.dates.Wrong()
	}
	if unseen := boundedfile.Unseen(v.c.Password); unseen != "" && errors.Is(err, rpctypes.ErrAuthFailed) {
		return v3Reason(err) + "; the password " + unseen
	}
	return v3Reason(err)
}

// isPermanentDenial reports whether etcd denies access permanently. An expired certificate is not permanent,
// because it may be renewed.
func (v *V3) isPermanentDenial(err error) bool {
	return isV3Denial(err) && !v.mayBeCausedByCertDates(err)
}

// v3Reason describes in one line why a request failed. It has to match strings, because gRPC
// reports the cause of a connection failure only as text.
func v3Reason(err error) string {
	var etcd rpctypes.EtcdError
	text := grpcCause(err)
	switch {
	case errors.As(err, &etcd):
		return "etcd refuses the request: " + sanitize(err)
	case speaksNoGRPC(err):
		return "the port does not speak gRPC, like that of an etcd 2"
	case strings.Contains(text, "tls: "):
		return "TLS: " + strings.TrimPrefix(sanitize(errors.New(text)), "tls: ")
	case status.Code(err) == codes.DeadlineExceeded, isTimeoutText(text):
		return "no complete answer in time"
	case strings.Contains(text, "connection refused"):
		return "connection refused"
	case status.Code(err) == codes.Unavailable:
		return sanitize(errors.New(text))
	}

	return reason(err)
}

// grpcCause extracts the underlying cause from the text of a gRPC error.
func grpcCause(err error) string {
	text := status.Convert(err).Message()
	if inner, lost := strings.CutPrefix(text, `connection error: desc = "`); lost {
		text = strings.TrimSuffix(inner, `"`)
	}
	for _, around := range []string{"transport: ", "authentication handshake failed: ", "error reading server preface: ", "Error while dialing: "} {
		text = strings.TrimPrefix(text, around)
	}
	return text
}

// isTimeoutText reports whether text says that gRPC gave up on a server that did not respond. On a
// timeout gRPC closes the connection while it is still reading, hence the last case.
func isTimeoutText(text string) bool {
	return strings.Contains(text, "deadline exceeded") || strings.Contains(text, "i/o timeout") || strings.Contains(text, "use of closed network connection")
}

func speaksNoGRPC(err error) bool {
	return strings.Contains(err.Error(), "looked like an HTTP/1.1 header")
}

// isNotEtcd3 reports whether the response came from something other than etcd 3: a web server, or a
// gRPC server with other services.
func isNotEtcd3(err error) bool {
	web := strings.Contains(err.Error(), "unexpected HTTP status code") && !isV3Unavailable(err)
	return web || speaksNoGRPC(err) || status.Code(err) == codes.Unimplemented
}

// isV3Unavailable reports whether err means that no server is able to respond at the moment.
func isV3Unavailable(err error) bool {
	code := status.Code(err)
	if etcd, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		code = etcd.Code()
	}
	if speaksNoGRPC(err) {
		return false
	}
	return code == codes.Unavailable || code == codes.DeadlineExceeded || errors.Is(err, context.DeadlineExceeded)
}

// isV3Denial reports whether etcd denies access to this user, or TLS has failed permanently.
func isV3Denial(err error) bool {
	switch rpctypes.Error(err) {
	case rpctypes.ErrPermissionDenied, rpctypes.ErrAuthFailed, rpctypes.ErrUserEmpty, rpctypes.ErrUserNotFound: //nolint:errorlint // these are not wrapped
		return true
	}
	return isPermanentTLSError(err)
}
