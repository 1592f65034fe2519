// Package tokens creates, inspects and deletes discovery tokens, and the registrations in them.
package tokens

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// Request says where to create a token, and for how many founders.
type Request struct {
	Size int
	// Server is a discovery service, or with V2 an etcd with v2 keys.
	Server          string
	ServerGiven, V2 bool
	// Endpoints are those of an etcd 3 that keeps the token instead.
	Endpoints string
	Login     settings.Login
	TLS       etcdapi.TLSFiles
	// SecretFile gets the admin secret of the new token. TokenFile has the one that the service wants.
	SecretFile, TokenFile string
}

// Check rejects flags that contradict each other.
func (o Request) Check() error {
	if o.Size < 1 || o.Size > joiner.MaxDiscoverySize {
		return exit.Usagef("--size=%d is not a size from 1 to %d", o.Size, joiner.MaxDiscoverySize)
	}
	if o.Endpoints != "" && (o.ServerGiven || o.V2) {
		return exit.Usagef("--endpoints makes a v3 token, --server and --v2 make a v2 token: give one kind")
	}
	if o.SecretFile != "" && (o.Endpoints != "" || o.V2) {
		return exit.Usagef("--secret-file: only elastic-etcd discovery serve hands out an admin secret, an etcd does not")
	}
	return nil
}

// Create returns the new token.
func (o Request) Create(ctx context.Context, env environ.Vars) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	if o.Endpoints != "" {
		return tokenOfEtcd3(ctx, o, env)
	}
	return tokenOfServer(ctx, o)
}

// tokenOfServer makes a token that is a URL.
func tokenOfServer(ctx context.Context, o Request) (string, error) {
	base, err := url.Parse(o.Server)
	if err != nil || base.Host == "" || base.Scheme != "http" && base.Scheme != "https" {
		return "", exit.Usagef("--server=%s is not a URL such as http://127.0.0.1:8087", joiner.ShownURL(o.Server))
	}
	if base.User != nil {
		return "", exit.Usagef("--server: a user or password in the URL is not supported: it would become part of the token")
	}
	client, secret, err := tokenClient(o)
	if err != nil {
		return "", exit.Usagef("%w", err)
	}
	if !o.V2 {
		return keepingSecret(o.SecretFile, func() (discovery.Token, error) {
			return discovery.NewToken(ctx, client, base, secret, o.Size)
		})
	}
	token, err := discovery.NewV2Token(ctx, client, base, o.Size)
	if err != nil {
		return "", classify(err)
	}
	return token, nil
}

// keepingSecret makes a token, and writes its admin secret to path, if given.
func keepingSecret(path string, make func() (discovery.Token, error)) (string, error) {
	if path == "" {
		token, err := make()
		if err != nil {
			return "", classify(err)
		}
		return token.URL, nil
	}
	file, err := newSecretFile(path)
	if err != nil {
		return "", exit.Usagef("--secret-file: %w", err)
	}
	token, err := make()
	switch {
	case err != nil:
		file.drop()
		return "", classify(err)
	case token.Secret == "":
		file.drop()
		return "", exit.Refused(fmt.Errorf("the service made %s without an admin secret: use the token as it is, or run again without --secret-file", token.URL))
	}
	if err := file.keep(token.Secret); err != nil {
		return "", exit.Unexpected(fmt.Errorf("the service made %s, but the admin secret could not be written: %w", token.URL, err))
	}
	return token.URL, nil
}

// classify returns the exit of a run that made or deleted no token.
func classify(err error) error {
	var refusal *joiner.Refusal
	var unavailable *discovery.Unavailable
	switch {
	case errors.As(err, &refusal):
		return exit.Refused(err)
	case errors.As(err, &unavailable):
		return exit.NotNow(err)
	}
	return exit.Unexpected(err)
}

// tokenOfEtcd3 makes a token that is an ID.
func tokenOfEtcd3(ctx context.Context, o Request, env environ.Vars) (string, error) {
	endpoints := settings.SplitList(o.Endpoints)
	switch {
	case len(endpoints) == 0:
		return "", exit.Usagef("--endpoints=%q has no URL", o.Endpoints)
	case strings.Contains(o.Endpoints, "@"):
		return "", exit.Usagef("--endpoints: a user or password in a URL is not supported: give --user")
	}
	as, err := o.Login.Credentials(env)
	if err != nil {
		return "", err
	}
	config, err := settings.StoreTLS(o.TLS, endpoints)
	if err != nil {
		return "", exit.Usagef("%w", err)
	}
	token, err := discovery.NewV3Token(ctx, discovery.V3Etcd{Endpoints: endpoints, TLS: config, User: as.User, Password: as.Password}, o.Size)
	if err != nil {
		return "", classify(err)
	}
	return token, nil
}

// tokenClient returns the client for new tokens, and the secret that it sends.
func tokenClient(o Request) (*http.Client, string, error) {
	client, err := serviceClient(o.TLS)
	if err != nil || o.TokenFile == "" {
		return client, "", err
	}
	secret, err := settings.ReadSecret(o.TokenFile)
	return client, secret, err
}

// serviceClient uses a proxy as the hosts will. It follows no redirect, which could
// send the token or a secret to another server.
func serviceClient(files etcdapi.TLSFiles) (*http.Client, error) {
	config, err := files.Load()
	if err != nil {
		return nil, err
	}
	return &http.Client{
		Transport:     discovery.NamesProxy{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// discoveryTimeout bounds the creation or deletion of a token.
const discoveryTimeout = 30 * time.Second
