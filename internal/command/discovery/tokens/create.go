// Package tokens implements the commands "elastic-etcd discovery new", "show", "gc" and "delete", which create, inspect
// and delete discovery tokens and the registrations in them. The requests themselves are sent by package discovery.
//
// A token has a size and a list of entries, in the order of their creation. An entry is usually the registration of a
// host, with its name and its peer URLs. The first entries, as many as the size, are the initial members, which
// bootstrap the cluster. Later hosts register so that others can find the cluster through them. A placeholder is an
// entry with which a running cluster takes up a free slot, so that no hosts bootstrap a second cluster with the token.
// A successor is a restored cluster that, by a signed record, replaces the cluster of the token.
package tokens

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Request says where to create a token, and for how many initial members.
type Request struct {
	Size int // the number of initial members
	// Server is the URL of a bucket, of a discovery service or, with V2, of an etcd that serves the v2 keys API.
	Server      string
	ServerGiven bool // --server was set, and is not just the default
	V2          bool
	// Endpoints are the comma-separated client URLs of an etcd 3 that stores the token instead of
	// Server. Login is the user of that etcd.
	Endpoints string
	Login     settings.Login
	TLS       etcdapi.TLSFiles
	// SecretFile is where the admin secret of the new token is written.
	SecretFile string
	// TokenFile holds the secret that the service requires for creating tokens.
	TokenFile string
}

// Check rejects flags that contradict each other.
func (r Request) Check() error {
	if r.Size < 1 || r.Size > joiner.MaxDiscoverySize {
		return exit.Usagef("--size=%d is not a size from 1 to %d", r.Size, joiner.MaxDiscoverySize)
	}

	asksForV2 := r.ServerGiven || r.V2
	if r.Endpoints != "" && asksForV2 {
		return exit.Usagef("--endpoints cannot be combined with --server or --v2: it creates a v3 token, and they create a v2 token")
	}

	storedInEtcd := r.Endpoints != "" || r.V2
	if r.SecretFile != "" && storedInEtcd {
		return exit.Usagef("--secret-file: a token in an etcd has no admin secret; only elastic-etcd discovery serve issues one")
	}

	hasFlagsOfService := r.V2 || r.SecretFile != "" || r.TokenFile != ""
	if bucket.IsURL(r.Server) && hasFlagsOfService {
		return exit.Usagef("--v2, --secret-file and --token-file do not apply to a token in a bucket, which the permissions of the bucket protect")
	}

	return nil
}

// Create creates the token and returns it: a URL for v2 discovery or a bucket, an ID for v3.
func (r Request) Create(ctx context.Context, env environ.Vars) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if r.Endpoints != "" {
		return createV3(ctx, r, env)
	}
	if bucket.IsURL(r.Server) {
		return createInBucket(ctx, r, env)
	}
	return createV2(ctx, r)
}

// createV2 creates a v2 token, which is a URL on r.Server.
func createV2(ctx context.Context, r Request) (string, error) {
	base, err := url.Parse(r.Server)
	if err != nil || base.Host == "" || !isHTTP(base) {
		return "", exit.Usagef("--server=%s is not a URL such as http://127.0.0.1:8087 or s3://BUCKET/PREFIX", joiner.ShownURL(r.Server))
	}

	if base.User != nil {
		return "", exit.Usagef("--server: a user or password in the URL is not supported: it would become part of the token")
	}

	client, secret, err := clientAndSecret(r)
	if err != nil {
		return "", exit.Usagef("%w", err)
	}

	if !r.V2 {
		return createWithSecretFile(r.SecretFile, func() (discovery.Token, error) {
			return discovery.NewToken(ctx, client, base, secret, r.Size)
		})
	}

	token, err := discovery.NewV2Token(ctx, client, base, r.Size)
	if err != nil {
		return "", withExitCode(err)
	}

	return token, nil
}

func isHTTP(u *url.URL) bool { return u.Scheme == "http" || u.Scheme == "https" }

// createWithSecretFile calls create, and writes the admin secret of the new token to path unless
// that is empty.
func createWithSecretFile(path string, create func() (discovery.Token, error)) (string, error) {
	if path == "" {
		token, err := create()
		if err != nil {
			return "", withExitCode(err)
		}
		return token.URL, nil
	}

	file, err := newSecretFile(path)
	if err != nil {
		return "", exit.Usagef("--secret-file: %w", err)
	}

	token, err := create()
	switch {
	case err != nil:
		file.discard()
		return "", withExitCode(err)
	case token.Secret == "":
		file.discard()
		return "", exit.Refused(fmt.Errorf("the service created %s without an admin secret: use the token as it is, or run again without --secret-file", token.URL))
	}

	if err := file.write(token.Secret); err != nil {
		return "", exit.Unexpected(fmt.Errorf("the service created %s, but the admin secret could not be written: %w", token.URL, err))
	}

	return token.URL, nil
}

// createV3 creates a v3 token, which is an ID, in the etcd at r.Endpoints.
func createV3(ctx context.Context, r Request, env environ.Vars) (string, error) {
	endpoints := settings.SplitList(r.Endpoints)
	switch {
	case len(endpoints) == 0:
		return "", exit.Usagef("--endpoints=%q has no URL", r.Endpoints)
	case strings.Contains(r.Endpoints, "@"):
		return "", exit.Usagef("--endpoints: a user or password in a URL is not supported: give --user")
	}

	login, err := r.Login.Credentials(env)
	if err != nil {
		return "", err
	}

	config, err := settings.StoreTLS(r.TLS, endpoints)
	if err != nil {
		return "", exit.Usagef("%w", err)
	}

	token, err := discovery.NewV3Token(ctx, discovery.V3Etcd{Endpoints: endpoints, TLS: config, User: login.User, Password: login.Password}, r.Size)
	if err != nil {
		return "", withExitCode(err)
	}

	return token, nil
}

// clientAndSecret returns the HTTP client for r.Server, and the secret that authorizes the request.
func clientAndSecret(r Request) (*http.Client, string, error) {
	client, err := serviceClient(r.TLS)
	if err != nil || r.TokenFile == "" {
		return client, "", err
	}
	secret, err := settings.ReadSecret(r.TokenFile)
	return client, secret, err
}

// createInBucket creates a token below the URL r.Server. The result includes the endpoint and the region, so that the hosts
// need no other setting.
func createInBucket(ctx context.Context, r Request, env environ.Vars) (string, error) {
	at, err := bucket.Parse(r.Server)
	if err != nil {
		return "", exit.Usagef("--server: %w", err)
	}

	if r.TLS.CA != "" {
		env = append(environ.Vars{"AWS_CA_BUNDLE=" + r.TLS.CA}, env...)
	}

	parent, err := bucket.Open(at, bucket.Config{Env: env})
	if err != nil {
		return "", exit.Usagef("--server: %w", err)
	}

	token, err := tokenstore.Create(ctx, parent, r.Size)
	if err == nil {
		token, err = parent.Resolve(ctx, token)
	}

	switch {
	case errors.Is(err, tokenstore.ErrUnsafeStore):
		return "", exit.Refused(err).WithHintf("use a store that does (docs/reference/discovery.md lists " +
			"some), or run `elastic-etcd discovery serve`")
	case bucket.IsFinal(err):
		return "", exit.Refused(fmt.Errorf("create a token: %w", err))
	case err != nil:
		return "", exit.NotNow(fmt.Errorf("create a token: %w", err))
	}

	return token.String(), nil
}

// secretFile is a newly created file of mode 0600 for the admin secret of a token.
type secretFile struct{ *os.File }

// newSecretFile creates the file, which must not exist. It is called before the token is created,
// so that a bad path leaves no token behind whose secret is lost.
func newSecretFile(path string) (secretFile, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	return secretFile{f}, err
}

// write writes the secret and closes the file. It removes the file if that fails.
func (f secretFile) write(secret string) error {
	_, err := fmt.Fprintln(f, secret)
	if err = errors.Join(err, f.Sync(), atomicfile.SyncNames(f.Name())); err == nil {
		err = f.Close()
	}
	if err != nil {
		f.discard()
	}
	return err
}

// discard closes and removes the file.
func (f secretFile) discard() {
	f.Close()
	_ = os.Remove(f.Name())
}
