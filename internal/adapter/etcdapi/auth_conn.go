package etcdapi

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// authConn is a connection that authenticates only when the server asks for it, because
// authentication needs a quorum. client/v3 would authenticate when it dials, without a
// time limit.
type authConn struct {
	grpc.ClientConnInterface
	as                   Credentials
	certificateUser      *commonName   // the user that etcd assumes for requests without a token, or nil
	checkPasswordAllowed func() error  // returns an error if the password must not be sent to this server
	loginLock            chan struct{} // a semaphore: one login at a time

	last atomic.Pointer[loginResult] // never nil
}

// loginResult is etcd's answer to a login. All requests that were sent before that login share its result.
// Otherwise each of them would log in again, and etcd would have to check the same password each time, even a wrong
// one.
type loginResult struct {
	token string
	err   error
}

var errNoLeader = errors.New("it knows no leader")

// leaderRetryInterval is how often a login is tried at a member that has no leader.
const leaderRetryInterval = 200 * time.Millisecond

func newAuthConn(conn grpc.ClientConnInterface, as Credentials, checkPasswordAllowed func() error) *authConn {
	c := &authConn{ClientConnInterface: conn, as: as, checkPasswordAllowed: checkPasswordAllowed, loginLock: make(chan struct{}, 1)}
	c.last.Store(&loginResult{})
	return c
}

// Invoke calls the method. Every denial that it returns is an authError.
func (c *authConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	return c.classify(c.invoke(ctx, method, args, reply, opts...))
}

// invoke logs in and calls again if the server requires a user or a new token.
func (c *authConn) invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	used := c.last.Load()
	err := c.ClientConnInterface.Invoke(withToken(ctx, used.token), method, args, reply, opts...)
	if !needsLogin(err, used.token) || !c.as.hasUser() {
		return err
	}
	if token, authErr := c.renew(ctx, used); authErr != nil {
		return authErr
	} else if token != "" {
		return c.ClientConnInterface.Invoke(withToken(ctx, token), method, args, reply, opts...)
	}
	return err
}

// NewStream opens a stream with the current token. It does not log in: callers always make a unary call
// first, which obtains the token.
func (c *authConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	return c.ClientConnInterface.NewStream(withToken(ctx, c.last.Load().token), desc, method, opts...)
}

func withToken(ctx context.Context, token string) context.Context {
	if token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}

// needsLogin reports whether the request might succeed with a new token. If it was sent without a token,
// etcd used the user of the client certificate, who may lack a permission that our user has.
func needsLogin(err error, token string) bool {
	if token == "" && isPermissionDenied(err) {
		return true
	}
	return isEtcdError(err, rpctypes.ErrGRPCUserEmpty) ||
		isEtcdError(err, rpctypes.ErrGRPCInvalidAuthToken) ||
		isEtcdError(err, rpctypes.ErrGRPCAuthOldRevision)
}

// classify turns a denial into an authError that explains the cause. etcd itself only says that the user
// name is empty, or that permission is denied.
func (c *authConn) classify(err error) error {
	switch {
	case isEtcdError(err, rpctypes.ErrGRPCUserEmpty) && !c.as.hasUser():
		return errUserRequired
	case !isEtcdError(err, rpctypes.ErrGRPCPermissionDenied) && !isEtcdError(err, rpctypes.ErrGRPCUserNotFound): // not the 403 of a proxy
		return err
	case c.as.hasUser():
		return authError{reason: joiner.AuthFailed, isMissingRole: true, err: fmt.Errorf("user %q does not have the role root", c.as.User)}
	}
	err = fmt.Errorf("the cluster has auth on, no user is given, "+
		"and the common name %q of the client certificate is not a user with the role root", c.certificateUser)
	return authError{reason: joiner.AuthRequired, isMissingRole: true, err: err}
}

// LacksRole reports whether etcd has accepted the login, but denied the request.
func (e authError) LacksRole() bool { return e.isMissingRole }

// renew returns the token of a login that is more recent than old, or "" if auth is off. If the member has no
// leader, renew retries until it has one. The ProbeTimeout is paused during a login (see probeTimer), but not
// between these attempts, so that a lost quorum is noticed as fast as without auth.
func (c *authConn) renew(ctx context.Context, old *loginResult) (string, error) {
	for {
		result := c.loginAfter(ctx, old)
		if !errors.Is(result.err, errNoLeader) {
			return result.token, result.err
		}
		if waited := sleep.For(ctx, leaderRetryInterval); !waited {
			return "", context.Cause(ctx)
		}
		old = result
	}
}

// loginAfter logs in, unless a concurrent call has done so since old.
func (c *authConn) loginAfter(ctx context.Context, old *loginResult) *loginResult {
	for t := probeTimerOf(ctx); t != nil; t = t.outer {
		t.pause()
		defer t.resume()
	}

	select {
	case c.loginLock <- struct{}{}:
		defer func() { <-c.loginLock }()
	case <-ctx.Done():
		return &loginResult{err: context.Cause(ctx)}
	}

	if last := c.last.Load(); last != old {
		return last
	}

	token, err := c.authenticate(ctx)
	result := &loginResult{token, err}
	holdsForAll := err == nil || isWrongPassword(err) || errors.Is(err, errNoLeader)
	if holdsForAll {
		c.last.Store(result)
	}

	return result
}

func (c *authConn) authenticate(ctx context.Context) (string, error) {
	if err := c.checkPasswordAllowed(); err != nil {
		return "", err
	}
	as := c.as.current()
	token, err := c.login(ctx, as)
	if again := c.as.current(); isWrongPassword(err) && again != as { // the password was changed during the login
		return c.login(ctx, again)
	}
	return token, err
}

func (c *authConn) login(ctx context.Context, as Credentials) (string, error) {
	ctx = clientv3.WithRequireLeader(ctx) // otherwise a login without a quorum looks like a slow one
	res, err := pb.NewAuthClient(c.ClientConnInterface).Authenticate(ctx, &pb.AuthenticateRequest{Name: as.User, Password: as.Password})
	switch {
	case err == nil:
		return res.Token, nil
	case isEtcdError(err, rpctypes.ErrGRPCAuthNotEnabled):
		return "", nil
	case isEtcdError(err, rpctypes.ErrGRPCNoLeader):
		return "", errNoLeader
	case strings.Contains(rpctypes.ErrorDesc(err), "authentication failed"): // etcd also says this for a user without a password
		return "", errWrongPassword(as, "is unknown or its password is wrong")
	}

	return "", fmt.Errorf("authenticate as %q: %w", as.User, cause(ctx, err))
}

// commonName is the common name of the client certificate that was sent last. etcd uses it as the user name
// for requests without a token.
type commonName struct{ sent atomic.Value }

// trackCommonName hooks into a TLS configuration to record the common name of each certificate that it
// sends. The name is not fixed, because the certificate may be renewed.
func trackCommonName(c *tls.Config) *commonName {
	n := &commonName{}
	choose := c.GetClientCertificate
	if choose == nil {
		return n
	}

	c.GetClientCertificate = func(asked *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := choose(asked)
		if err == nil && pair.Leaf != nil {
			n.sent.Store(pair.Leaf.Subject.CommonName)
		}
		return pair, err
	}

	return n
}

// String returns "" if no certificate was sent.
func (n *commonName) String() string {
	if n == nil {
		return ""
	}
	name, _ := n.sent.Load().(string)
	return name
}
