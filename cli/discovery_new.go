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
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

func (a *app) discoveryNew() *cli.Command {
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
			formatFlag(),
			&cli.StringFlag{Name: "server", Value: "http://127.0.0.1:8087", Usage: "`URL` of the discovery service", Sources: a.variable("discovery-server")},
			&cli.BoolFlag{Name: "v2", Usage: "make the token in an etcd with v2 keys"},
			&cli.StringFlag{Name: "endpoints", Usage: "make the token in the etcd 3 at these client `URLs`, comma-separated"},
			&cli.StringFlag{Name: "user", Usage: "`name` of a user of the etcd at --endpoints"},
			&cli.StringFlag{Name: "password-file", Usage: "`file` with the password of --user (or set ELASTIC_ETCD_PASSWORD)"},
			&cli.IntFlag{Name: "size", Value: 3, Usage: "`number` of founders"},
			&cli.StringFlag{Name: "secret-file", Usage: "write the secret for discovery delete to this new `file` (mode 0600)"},
			&cli.StringFlag{Name: "token-file", Usage: "`file` with the secret that the service requires (its --new-token-file)"},
		}, a.serviceTLSFlags()...),
		Action: a.believing(a.newToken),
	})
}

// serviceTLSFlags are the TLS flags of commands that call a discovery service.
func (a *app) serviceTLSFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "cacert", Usage: "CA `file` to verify an https server", Sources: a.variable("cacert")},
		&cli.StringFlag{Name: "cert", Usage: "client certificate `file`", Sources: a.variable("cert")},
		&cli.StringFlag{Name: "key", Usage: "key `file` of --cert", Sources: a.variable("key")},
	}
}

func (a *app) newToken(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	size := c.Int("size")
	if size < 1 || size > joiner.MaxDiscoverySize {
		return exit.Usagef("--size=%d is not a size from 1 to %d", size, joiner.MaxDiscoverySize)
	}
	if c.String("endpoints") != "" && (c.IsSet("server") || c.Bool("v2")) {
		return exit.Usagef("--endpoints makes a v3 token, --server and --v2 make a v2 token: give one kind")
	}
	if c.String("secret-file") != "" && (c.String("endpoints") != "" || c.Bool("v2")) {
		return exit.Usagef("--secret-file: only elastic-etcd discovery serve hands out an admin secret, an etcd does not")
	}
	asJSON, err := wantsJSON(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	makeToken := tokenOfServer
	if c.String("endpoints") != "" {
		makeToken = a.tokenOfEtcd3
	}
	if err := readable(a.stdout); err != nil {
		return exit.WriteFailed(err)
	}
	token, err := makeToken(ctx, c, size)
	if err != nil {
		return err
	}
	text := bytes.NewBufferString(token + "\n")
	if asJSON {
		text.Reset()
		if err := format.WriteJSON(text, shownNewToken{token, size}); err != nil {
			return exit.Unexpected(err)
		}
	}
	return a.deliver("the token", text.Bytes())
}

// shownNewToken is the output of -o json.
type shownNewToken struct {
	Token string `json:"token"`
	Size  int    `json:"size"`
}

// tokenOfServer makes a token that is a URL.
func tokenOfServer(ctx context.Context, c *cli.Command, size int) (string, error) {
	base, err := url.Parse(c.String("server"))
	if err != nil || base.Host == "" || base.Scheme != "http" && base.Scheme != "https" {
		return "", exit.Usagef("--server=%s is not a URL such as http://127.0.0.1:8087", joiner.ShownURL(c.String("server")))
	}
	if base.User != nil {
		return "", exit.Usagef("--server: a user or password in the URL is not supported: it would become part of the token")
	}
	client, secret, err := tokenClient(c)
	if err != nil {
		return "", exit.Usagef("%w", err)
	}
	if !c.Bool("v2") {
		return keepingSecret(c.String("secret-file"), func() (discovery.Token, error) {
			return discovery.NewToken(ctx, client, base, secret, size)
		})
	}
	token, err := discovery.NewV2Token(ctx, client, base, size)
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
func (a *app) tokenOfEtcd3(ctx context.Context, c *cli.Command, size int) (string, error) {
	endpoints := list(c.String("endpoints"))
	switch {
	case len(endpoints) == 0:
		return "", exit.Usagef("--endpoints=%q has no URL", c.String("endpoints"))
	case strings.Contains(c.String("endpoints"), "@"):
		return "", exit.Usagef("--endpoints: a user or password in a URL is not supported: give --user")
	}
	as, err := a.readCredentials(c)
	if err != nil {
		return "", err
	}
	config, err := storeTLS(c, endpoints)
	if err != nil {
		return "", exit.Usagef("%w", err)
	}
	token, err := discovery.NewV3Token(ctx, discovery.V3Etcd{Endpoints: endpoints, TLS: config, User: as.User, Password: as.Password}, size)
	if err != nil {
		return "", notDone(err)
	}
	return token, nil
}

// tokenClient returns the client for new tokens, and the secret that it sends.
func tokenClient(c *cli.Command) (*http.Client, string, error) {
	client, err := serviceClient(c)
	if err != nil || c.String("token-file") == "" {
		return client, "", err
	}
	secret, err := readSecret(c.String("token-file"))
	return client, secret, err
}

// serviceClient uses a proxy as the hosts will. It follows no redirect, which could
// send the token or a secret to another server.
func serviceClient(c *cli.Command) (*http.Client, error) {
	config, err := etcdapi.TLSFiles{CA: c.String("cacert"), Cert: c.String("cert"), Key: c.String("key")}.Load()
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
