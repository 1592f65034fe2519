package discovery

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
	"github.com/sttts/elastic-etcd/joiner"
)

// Token is a newly created token of a discovery service.
type Token struct {
	URL    string
	Secret string // the admin secret for DeleteToken, or "" if the service returned none
}

// NewToken asks a discovery service to create a token for the given number of initial members. If
// secret is not empty, it is sent as a bearer token.
func NewToken(ctx context.Context, client *http.Client, service *url.URL, secret string, size int) (Token, error) {
	token, err := requestToken(ctx, client, service.JoinPath("new"), secret, size)
	if err != nil {
		return Token{}, fmt.Errorf("create a discovery token: %w", err)
	}
	return token, nil
}

func requestToken(ctx context.Context, client *http.Client, u *url.URL, secret string, size int) (Token, error) {
	u.RawQuery = url.Values{"size": {strconv.Itoa(size)}}.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return Token{}, err
	}

	if secret != "" {
		req.Header.Set("Authorization", "Bearer "+secret)
	}

	res, body, err := exchange(client, req)
	if err != nil {
		return Token{}, err
	}

	made, err := tokenURL(u.Host, res, body)
	if err != nil {
		return Token{}, err
	}

	return Token{made, adminSecret(res)}, nil
}

// adminSecret returns the secret that is needed to delete the token. A malformed secret is ignored,
// because the caller writes it to a file.
func adminSecret(res *http.Response) string {
	secret := res.Header.Get(registry.SecretHeader)
	if len(secret) < 32 || len(secret) > 128 || strings.Trim(secret, "0123456789abcdef") != "" {
		return ""
	}
	return secret
}

// tokenURL returns the token from the service's response. It rejects anything but a plain URL,
// because the result is used in shell scripts.
func tokenURL(host string, res *http.Response, body []byte) (string, error) {
	if res.StatusCode != http.StatusOK {
		return "", responseError(host, res, body, hintService)
	}
	answer := strings.TrimSpace(string(body))
	if t, err := url.Parse(answer); err != nil || t.Host == "" || strings.ContainsAny(answer, " \t\n\"'`$\\") {
		return "", &joiner.Refusal{Err: fmt.Errorf("%s did not answer with a URL: %s (%s)", host, quote(answer), hintService)}
	}
	return answer, nil
}

// NewV2Token creates a token in the v2 key space of an etcd, as etcd's documentation describes, and
// returns its URL.
func NewV2Token(ctx context.Context, client *http.Client, etcd *url.URL, size int) (string, error) {
	token := etcd.JoinPath("v2/keys", registry.Dir, registry.NewToken())
	if err := createV2(ctx, client, token.JoinPath(registry.Size), size); err != nil {
		return "", fmt.Errorf("create a discovery token: %w", err)
	}
	return token.String(), nil
}

func createV2(ctx context.Context, client *http.Client, key *url.URL, size int) error {
	key.RawQuery = "prevExist=false"
	form := url.Values{"value": {strconv.Itoa(size)}}
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, key.String(), strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res, body, err := exchange(client, req)
	if err != nil {
		return err
	}
	return checkCreated(key.Host, res, body)
}

// checkCreated returns an error unless the response is etcd's confirmation that it has created the
// key. etcd 3.6, and 3.5 without --enable-v2, respond to /v2/keys with "page not found".
func checkCreated(host string, res *http.Response, body []byte) error {
	var answer struct{ Action string }
	if res.StatusCode == http.StatusCreated && json.Unmarshal(body, &answer) == nil && answer.Action == "create" {
		return nil
	}
	if res.StatusCode == http.StatusNotFound {
		return &joiner.Refusal{Err: fmt.Errorf("%s serves no v2 keys (etcd 3.4 and 3.5 need --enable-v2; later versions have no v2 API, so use --endpoints)", host)}
	}
	return responseError(host, res, body, hintV2)
}

// Hints that are appended to an error if the response seems to come from the wrong kind of server.
const (
	hintService = "is --server the URL of a discovery service? for an etcd, use --v2 or --endpoints"
	hintV2      = "is --server the client URL of an etcd with v2 keys?"
	hintV3      = "are --endpoints the client URLs of an etcd 3? for etcd 2, use --server and --v2"
)

// responseError returns the error for an unexpected response: Unavailable if the status code
// suggests a retry, and a joiner.Refusal otherwise.
func responseError(host string, res *http.Response, body []byte, hint string) error {
	err := fmt.Errorf("%s answered %s: %s", host, res.Status, quote(strings.TrimSpace(string(body))))
	switch code := res.StatusCode; {
	case code == http.StatusUnauthorized || code == http.StatusForbidden:
		return &joiner.Refusal{Err: err}
	case code == http.StatusTooManyRequests || code >= 500:
		return &Unavailable{err}
	}
	return &joiner.Refusal{Err: fmt.Errorf("%w (%s)", err, hint)}
}

// Unavailable is the error for a service that is down or busy, so that a retry may succeed.
// Permanent errors are of type joiner.Refusal.
type Unavailable struct{ Err error }

func (u *Unavailable) Error() string { return u.Err.Error() }

// Unwrap returns the cause.
func (u *Unavailable) Unwrap() error { return u.Err }

// maxTokenResponse limits the size, in bytes, of the response to a request that creates or deletes
// a token.
const maxTokenResponse = 4096

// exchange sends a request and reads the response body.
func exchange(client *http.Client, req *http.Request) (*http.Response, []byte, error) {
	res, err := client.Do(req)
	if err != nil {
		return nil, nil, requestError(req.URL.Host, err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxTokenResponse))
	if err != nil {
		return nil, nil, requestError(req.URL.Host, err)
	}
	return res, body, nil
}

func requestError(host string, err error) error {
	described := fmt.Errorf("%s: %s", host, reason(err))
	switch {
	case isPermanentTLSError(err):
		return &joiner.Refusal{Err: described}
	case errors.Is(err, context.Canceled):
		return described
	}
	return &Unavailable{described}
}

// V3Etcd describes how to connect to the etcd in which a token is to be created.
type V3Etcd struct {
	Endpoints      []string
	TLS            *tls.Config // nil = no TLS
	User, Password string
}

// NewV3Token creates a token in the layout that etcd 3.6 expects
// (server/etcdserver/api/v3discovery/discovery.go), and returns its ID.
func NewV3Token(ctx context.Context, etcd V3Etcd, size int) (string, error) {
	c := V3Config{Token: registry.NewToken(), Endpoints: etcd.Endpoints, DialTimeout: v3DialTimeout, RequestTimeout: requestTimeout}
	if err := c.check(); err != nil {
		return "", err
	}
	v := newV3(c, clientv3.Config{Endpoints: etcd.Endpoints, TLS: etcd.TLS, Username: etcd.User, Password: etcd.Password, DialTimeout: v3DialTimeout})
	defer v.Close()
	if err := v.create(ctx, size); err != nil {
		return "", fmt.Errorf("create a discovery token: %w", err)
	}
	return c.Token, nil
}

// v3DialTimeout is the default of etcd's --discovery-dial-timeout.
const v3DialTimeout = 2 * time.Second

func (v *V3) create(ctx context.Context, size int) error {
	key := v.key(registry.Size)
	err := v.do(ctx, func(ctx context.Context, kv clientv3.KV) error {
		_, err := kv.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).Then(clientv3.OpPut(key, strconv.Itoa(size))).Commit()
		return err
	})

	if err == nil {
		return nil
	}

	described := fmt.Errorf("%s: %s", strings.Join(v.c.Endpoints, ","), v.reason(err))
	switch {
	case isNotEtcd3(err):
		return &joiner.Refusal{Err: fmt.Errorf("%w (%s)", described, hintV3)}
	case v.isPermanentDenial(err):
		return &joiner.Refusal{Err: described}
	case isV3Unavailable(err):
		return &Unavailable{described}
	}

	return described
}
