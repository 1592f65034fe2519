package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Credentials are the user and password for clusters with authentication enabled. The zero value means that
// no user is given. The common name of a client certificate may still identify one.
type Credentials struct {
	User, Password string
	// File is the path of the password file. It is read again for each login, because a spare host may wait
	// for months. If File is empty, Password never changes.
	File string
}

func (c Credentials) hasUser() bool { return c.User != "" }

// current returns the credentials with the password that is in the file now. If the file cannot be read or
// is empty, for example while it is being replaced, it keeps the password in c.
func (c Credentials) current() Credentials {
	if c.File == "" {
		return c
	}
	if password, err := boundedfile.Line(c.File); err == nil && password != "" {
		c.Password = password
	}
	return c
}

// String omits the password from all printed forms.
func (c Credentials) String() string { return c.User }

// GoString omits the password for %#v.
func (c Credentials) GoString() string { return fmt.Sprintf("%q", c.User) }

// authError means that a server answers but denies access. It must not be mistaken for an unreachable
// server or a lost quorum.
type authError struct {
	reason          joiner.Reason // AuthRequired or AuthFailed
	err             error
	isWrongPassword bool // a different password might succeed
	isMissingRole   bool // the user is authenticated, but lacks a role
}

func (e authError) Error() string { return e.err.Error() }

func (e authError) Unwrap() error { return e.err }

var errUserRequired = authError{reason: joiner.AuthRequired, err: errors.New("the cluster has auth on, and no user is given")}

func errWrongPassword(as Credentials, what string) error {
	// Unseen describes invisible characters at either end of the password, which are easy to overlook in the file.
	if unseen := boundedfile.Unseen(as.Password); unseen != "" && as.File != "" {
		what += fmt.Sprintf(" (%s %s, which is treated as part of the password)", as.File, unseen)
	}
	return authError{reason: joiner.AuthFailed, err: fmt.Errorf("user %q %s", as.User, what), isWrongPassword: true}
}

// isWrongPassword reports whether the request might succeed with a different password.
func isWrongPassword(err error) bool {
	refused, ok := errors.AsType[authError](err)
	return ok && refused.isWrongPassword
}

func lacksRole(err error) bool {
	refused, ok := errors.AsType[authError](err)
	return ok && refused.isMissingRole
}

// authorizer finds out whether our user may change the membership, and explains a denial.
type authorizer struct {
	cache *cache
	conns *conns
}

// passwordIsRotating reports whether etcd rejected a password that was valid earlier and that comes from a
// file. That suggests that the password was changed in the cluster, and that the file will be updated soon.
func (a *authorizer) passwordIsRotating(err error) bool {
	return isWrongPassword(err) && a.conns.credentials.File != "" && a.cache.wasEverAuthorized()
}

// accessDenial converts an authError to the type that joiner uses. It returns nil for other errors.
func (a *authorizer) accessDenial(err error) *joiner.Barred {
	refused, ok := errors.AsType[authError](err)
	if !ok {
		return nil
	}
	return &joiner.Barred{Reason: refused.reason, Text: refused.Error(), Rotates: a.passwordIsRotating(err)}
}

// denialReason returns the reason why access was denied, or "" for other errors. A TLS failure counts as a denial,
// because it also shows that a server runs at the address.
func denialReason(err error) joiner.Reason {
	var refused authError
	switch {
	case errors.As(err, &refused):
		return refused.reason
	case errors.As(err, new(tlsError)):
		return joiner.TLSFailed
	}
	return ""
}

// checkAuthorized checks in advance whether our user is allowed to change the membership of a cluster, so
// that a change does not fail halfway. It returns the denial, or nil if the user has the permission or the
// check was inconclusive. Only a success is cached.
func (a *authorizer) checkAuthorized(ctx context.Context, reporters []answer) *joiner.Barred {
	cluster := reporters[0].cluster
	if a.cache.isAuthorized(cluster) {
		return nil
	}

	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()
	var denial *joiner.Barred
	for err := range askAll(ctx, reporters, a.checkRootRoleAt) {
		if err == nil {
			a.cache.setAuthorized(cluster)
		}
		if denial = a.accessDenial(err); denial == nil {
			return nil // authorized, or inconclusive: if the user lacks the role, the change itself will fail
		}
	}

	return denial
}

func (a *authorizer) checkRootRoleAt(ctx context.Context, at answer) error {
	if err := a.conns.password.check(at.url); a.conns.credentials.hasUser() && err != nil {
		return err
	}

	if at.api == "v2" {
		c, err := a.conns.v2Client(at.url)
		if err != nil {
			return err
		}
		return c.checkRootRole(ctx, a.conns.credentials)
	}

	c, err := a.conns.grpc.get(at.url)
	if err != nil {
		return err
	}

	return c.checkRootRole(ctx)
}

func (c *cache) isAuthorized(cluster joiner.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.authorized[cluster]
}

func (c *cache) wasEverAuthorized() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.authorized) > 0
}

func (c *cache) setAuthorized(cluster joiner.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.authorized[cluster] = true
}

// checkRootRole returns nil if our user has the role root. It tests this by reading the definition of the
// role. etcd allows that only for users with the role, or for everyone if authentication is disabled.
func (c v3Client) checkRootRole(ctx context.Context) error {
	_, err := c.auth.RoleGet(ctx, &pb.AuthRoleGetRequest{Role: rootRole})
	if isEtcdError(err, rpctypes.ErrGRPCRoleNotFound) {
		return nil
	}
	return err
}

// rootRole is the role that every etcd version requires for membership changes.
const rootRole = "root"

// checkRootRole is the etcd 2.3 version of v3Client.checkRootRole.
func (c v2Client) checkRootRole(ctx context.Context, as Credentials) error {
	res, _, err := c.Do(ctx, v2Get("v2/auth/roles/"+rootRole))
	switch {
	case err != nil:
		return v2Detail(err)
	case res.StatusCode != http.StatusUnauthorized:
		return nil
	case as.hasUser():
		return errWrongPassword(as, "has a different password or does not have the role root")
	}
	return errUserRequired
}

// isEtcdError reports whether a server's error is this known error. It compares normalized texts, because
// the maintenance API of etcd 3.4 and 3.5 passes on the errors of the auth store, which have a different
// prefix and sometimes different wording.
func isEtcdError(err error, known error) bool {
	return err != nil && normalizedText(err) == normalizedText(known)
}

// authStoreErrors maps the auth store's errors to the equivalent errors of other calls, where the wording
// differs.
var authStoreErrors = map[string]error{
	"auth: user not found":            rpctypes.ErrGRPCUserNotFound,
	"auth: revision in header is old": rpctypes.ErrGRPCAuthOldRevision,
}

func normalizedText(err error) string {
	text := rpctypes.ErrorDesc(err)
	if usual, known := authStoreErrors[text]; known {
		text = rpctypes.ErrorDesc(usual)
	}
	for _, prefix := range []string{"etcdserver: ", "auth: "} {
		text = strings.TrimPrefix(text, prefix)
	}
	return text
}

// isPermissionDenied reports whether the user lacks a permission, or does not exist. The latter can happen with the
// user that a client certificate names.
func isPermissionDenied(err error) bool {
	return lacksRole(err) || status.Code(err) == codes.PermissionDenied ||
		isEtcdError(err, rpctypes.ErrGRPCPermissionDenied) || isEtcdError(err, rpctypes.ErrGRPCUserNotFound)
}

// IsDenied reports whether a server is running but has denied access: etcd has refused a request for lack of a
// login or a permission, the password was not sent because the connection is plain http, or an HTTP request has
// failed in TLS.
func IsDenied(err error) bool { return denialReason(err) != "" }

// AuthIsOn reports whether clients must log in. If it returns an error, it also returns true.
func (a *API) AuthIsOn(ctx context.Context, cluster joiner.ID) (on bool, err error) {
	err = a.router.withV3(ctx, cluster, func(ctx context.Context, c v3Client) (err error) {
		const mayRun34 = true // as during an upgrade
		on, err = etcdconn.AuthIsOn(ctx, c.auth, mayRun34)
		return err
	})
	return on || err != nil, err
}
