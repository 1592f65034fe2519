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

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Credentials are the user and password for clusters with auth on. The zero value means
// no user. A client certificate may still name one.
type Credentials struct {
	User, Password string
	// File is the file with the password. It is read again for each login, because a
	// standby host may wait for months. "" means a fixed password.
	File string
}

func (c Credentials) given() bool { return c.User != "" }

// now returns the current credentials. If the file cannot be read or is empty, for
// example during a change, it returns the previous password.
func (c Credentials) now() Credentials {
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

// GoString omits it for %#v.
func (c Credentials) GoString() string { return fmt.Sprintf("%q", c.User) }

// authError means that a server answers but denies access. So the server is neither
// silent nor without a quorum.
type authError struct {
	reason   joiner.Reason // AuthRequired or AuthFailed
	err      error
	password bool // another password may help
	role     bool // the server knows who asks, and a role would help
}

func (e authError) Error() string { return e.err.Error() }
func (e authError) Unwrap() error { return e.err }

var (
	errWantsUser = authError{reason: joiner.AuthRequired, err: errors.New("the cluster has auth on, and no user is given")}
)

func errWrongPassword(as Credentials, what string) error {
	if unseen := boundedfile.Unseen(as.Password); unseen != "" && as.File != "" {
		what += fmt.Sprintf(" (%s %s, which counts as a part of the password)", as.File, unseen)
	}
	return authError{reason: joiner.AuthFailed, err: fmt.Errorf("user %q %s", as.User, what), password: true}
}

// wrongPassword reports whether another password may help.
func wrongPassword(err error) bool {
	var refused authError
	return errors.As(err, &refused) && refused.password
}

// lacksRole reports whether another role may help.
func lacksRole(err error) bool {
	var refused authError
	return errors.As(err, &refused) && refused.role
}

// rotates reports whether a password was rejected that was valid before and comes from
// a file. Then the password was changed in the cluster, and the file will follow.
func (a *API) rotates(err error) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return wrongPassword(err) && a.as.File != "" && len(a.admitted) > 0
}

// barred returns a denial in the words of a decision, or nil for other errors.
func (a *API) barred(err error) *joiner.Barred {
	var refused authError
	if !errors.As(err, &refused) {
		return nil
	}
	return &joiner.Barred{Reason: refused.reason, Text: refused.Error(), Rotates: a.rotates(err)}
}

// deniedBy returns the reason why access was denied, or "" for other errors.
func deniedBy(err error) joiner.Reason {
	var refused authError
	switch {
	case errors.As(err, &refused):
		return refused.reason
	case errors.As(err, new(tlsError)):
		return joiner.TLSFailed
	}
	return ""
}

// admits checks whether our user may change the membership of a cluster. Otherwise the
// failure would come in the middle of a change. It returns nil if that is not known.
// Later calls ask again until access is confirmed.
func (a *API) admits(ctx context.Context, reporters []answer) *joiner.Barred {
	cluster := reporters[0].cluster
	if a.isAdmitted(cluster) {
		return nil
	}
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	var denial *joiner.Barred
	for err := range askAll(ctx, reporters, a.askAdmission) {
		if err == nil {
			a.admit(cluster)
		}
		if denial = a.barred(err); denial == nil {
			return nil // unknown does not count as denied: the change itself would fail
		}
	}
	return denial
}

func (a *API) askAdmission(ctx context.Context, proof answer) error {
	if err := a.checkPasswordAllowed(proof.url); a.as.given() && err != nil {
		return err
	}
	if proof.api == "v2" {
		c, err := a.v2Client(proof.url)
		if err != nil {
			return err
		}
		return c.admits(ctx, a.as)
	}
	c, err := a.conns.get(proof.url)
	if err != nil {
		return err
	}
	return c.admits(ctx)
}

func (a *API) isAdmitted(cluster joiner.ID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.admitted[cluster]
}

func (a *API) admit(cluster joiner.ID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.admitted[cluster] = true
}

// admits reads the role root. etcd shows it to users that have the role, and to
// everyone if auth is off.
func (c v3Client) admits(ctx context.Context) error {
	_, err := c.auth.RoleGet(ctx, &pb.AuthRoleGetRequest{Role: rootRole})
	if said(err, rpctypes.ErrGRPCRoleNotFound) {
		return nil
	}
	return err
}

// rootRole is the role that every etcd version requires for membership changes.
const rootRole = "root"

// admits works like that of v3Client.
func (c v2Client) admits(ctx context.Context, as Credentials) error {
	res, _, err := c.Do(ctx, v2Get("v2/auth/roles/"+rootRole))
	switch {
	case err != nil:
		return v2Detail(err)
	case res.StatusCode != http.StatusUnauthorized:
		return nil
	case as.given():
		return errWrongPassword(as, "has another password or does not have the role root")
	}
	return errWantsUser
}

// said reports whether an error of a server is this known error. The maintenance API of etcd
// 3.4 and 3.5 passes on the errors of the auth store, which have another prefix, and some
// other words.
func said(err error, known error) bool {
	return err != nil && sentence(err) == sentence(known)
}

// authStoreErrors are those whose words differ from the error that other calls return.
var authStoreErrors = map[string]error{
	"auth: user not found":            rpctypes.ErrGRPCUserNotFound,
	"auth: revision in header is old": rpctypes.ErrGRPCAuthOldRevision,
}

func sentence(err error) string {
	text := rpctypes.ErrorDesc(err)
	if usual, known := authStoreErrors[text]; known {
		text = rpctypes.ErrorDesc(usual)
	}
	for _, prefix := range []string{"etcdserver: ", "auth: "} {
		text = strings.TrimPrefix(text, prefix)
	}
	return text
}

// denied reports whether the user lacks the permission. The user in a client
// certificate may also be unknown.
func denied(err error) bool {
	return lacksRole(err) || status.Code(err) == codes.PermissionDenied || said(err, rpctypes.ErrGRPCPermissionDenied) || said(err, rpctypes.ErrGRPCUserNotFound)
}
