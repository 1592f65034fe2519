package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

type discoveryNewCmd struct {
	*app
	token tokenRequest
}

func discoveryNewCommand(a *app) *cli.Command {
	cmd := &discoveryNewCmd{app: a}
	return a.command(&cli.Command{
		Name:      "new",
		Usage:     "make a token for a new cluster, and print it",
		UsageText: "elastic-etcd discovery new [--size N] [--server URL | --endpoints URLS] [options]",
		Description: `With --server, the token is a URL for the flag -discovery. The server is elastic-etcd
discovery serve, a service like it, or with --v2 an etcd with v2 keys (2.3, or 3.4 and
3.5 with --enable-v2).

With --endpoints, the token is an ID in an etcd 3, for -discovery-token and
-discovery-endpoints of etcd 3.6 and later.

EXAMPLE:
   elastic-etcd discovery new --server=http://discovery.example.org:8087 --size=3

EXIT CODES: 75 if the server does not answer now (also 5xx and 429), 78 if it denies access
(401, 403, TLS) or makes no tokens.`,
		Flags: append([]cli.Flag{
			a.formatFlag(),
			tracked(&cmd.token.ServerGiven, &cli.StringFlag{Name: "server", Destination: &cmd.token.Server, Value: "http://127.0.0.1:8087", Usage: "`URL` of the discovery service", Sources: a.variable("discovery-server")}),
			&cli.BoolFlag{Name: "v2", Destination: &cmd.token.V2, Usage: "make the token in an etcd with v2 keys"},
			&cli.StringFlag{Name: "endpoints", Destination: &cmd.token.Endpoints, Usage: "make the token in the etcd 3 at these client `URLs`, comma-separated"},
			&cli.StringFlag{Name: "user", Destination: &cmd.token.Login.User, Usage: "`name` of a user of the etcd at --endpoints"},
			&cli.StringFlag{Name: "password-file", Destination: &cmd.token.Login.PasswordFile, Usage: "`file` with the password of --user (or set ELASTIC_ETCD_PASSWORD)"},
			&cli.IntFlag{Name: "size", Destination: &cmd.token.Size, Value: 3, Usage: "`number` of founders"},
			&cli.StringFlag{Name: "secret-file", Destination: &cmd.token.SecretFile, Usage: "write the secret for discovery delete to this new `file` (mode 0600)"},
			&cli.StringFlag{Name: "token-file", Destination: &cmd.token.TokenFile, Usage: "`file` with the secret that the service requires (its --new-token-file)"},
		}, a.serviceTLSFlags(&cmd.token.TLS)...),
		Action: a.trusting(cmd.run),
	})
}

// serviceTLSFlags are the TLS flags of commands that call a discovery service.
func (a *app) serviceTLSFlags(files *etcdapi.TLSFiles) []cli.Flag {
	return []cli.Flag{
		a.text(&files.CA, "cacert", "", "CA `file` to verify an https server"),
		a.text(&files.Cert, "cert", "", "client certificate `file`"),
		a.text(&files.Key, "key", "", "key `file` of --cert"),
	}
}

func (cmd *discoveryNewCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	if err := cmd.token.check(); err != nil {
		return err
	}
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	if err := readable(cmd.stdout); err != nil {
		return exit.WriteFailed(err)
	}
	token, err := cmd.token.create(ctx, cmd.env)
	if err != nil {
		return err
	}
	text := bytes.NewBufferString(token + "\n")
	if asJSON {
		text.Reset()
		if err := format.WriteJSON(text, shownNewToken{token, cmd.token.Size}); err != nil {
			return exit.Unexpected(err)
		}
	}
	return cmd.deliver("the token", text.Bytes())
}

// shownNewToken is the output of -o json.
type shownNewToken struct {
	Token string `json:"token"`
	Size  int    `json:"size"`
}

// tokenOfServer makes a token that is a URL.
func tokenOfServer(ctx context.Context, o tokenRequest) (string, error) {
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
		return "", notDone(err)
	}
	return token, nil
}

// keepingSecret makes a token, and writes its admin secret to path, if given.
func keepingSecret(path string, make func() (discovery.Token, error)) (string, error) {
	if path == "" {
		token, err := make()
		if err != nil {
			return "", notDone(err)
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
		return "", notDone(err)
	case token.Secret == "":
		file.drop()
		return "", exit.Refused(fmt.Errorf("the service made %s without an admin secret: use the token as it is, or run again without --secret-file", token.URL))
	}
	if err := file.keep(token.Secret); err != nil {
		return "", exit.Unexpected(fmt.Errorf("the service made %s, but the admin secret could not be written: %w", token.URL, err))
	}
	return token.URL, nil
}

// notDone returns the exit of a run that made or deleted no token.
func notDone(err error) error {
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
func tokenOfEtcd3(ctx context.Context, o tokenRequest, env environ.Vars) (string, error) {
	endpoints := list(o.Endpoints)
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
	config, err := storeTLS(o.TLS, endpoints)
	if err != nil {
		return "", exit.Usagef("%w", err)
	}
	token, err := discovery.NewV3Token(ctx, discovery.V3Etcd{Endpoints: endpoints, TLS: config, User: as.User, Password: as.Password}, o.Size)
	if err != nil {
		return "", notDone(err)
	}
	return token, nil
}

// tokenClient returns the client for new tokens, and the secret that it sends.
func tokenClient(o tokenRequest) (*http.Client, string, error) {
	client, err := serviceClient(o.TLS)
	if err != nil || o.TokenFile == "" {
		return client, "", err
	}
	secret, err := readSecret(o.TokenFile)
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

// tokenRequest says where to create a token, and for how many founders.
type tokenRequest struct {
	Size int
	// Server is a discovery service, or with V2 an etcd with v2 keys.
	Server          string
	ServerGiven, V2 bool
	// Endpoints are those of an etcd 3 that keeps the token instead.
	Endpoints string
	Login     login
	TLS       etcdapi.TLSFiles
	// SecretFile gets the admin secret of the new token. TokenFile has the one that the service wants.
	SecretFile, TokenFile string
}

// check rejects flags that contradict each other.
func (o tokenRequest) check() error {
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

// create returns the new token.
func (o tokenRequest) create(ctx context.Context, env environ.Vars) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	if o.Endpoints != "" {
		return tokenOfEtcd3(ctx, o, env)
	}
	return tokenOfServer(ctx, o)
}
