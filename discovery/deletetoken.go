package discovery

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// DeleteToken deletes a token and all its registrations from elastic-etcd's discovery service. The
// parameter secret is the token's admin secret.
func DeleteToken(ctx context.Context, client *http.Client, token *url.URL, secret string) error {
	if err := requestDeletion(ctx, client, token, secret); err != nil {
		return fmt.Errorf("delete the discovery token: %w", err)
	}
	return nil
}

// ParseToken parses and validates the URL of a v2 token.
func ParseToken(rawURL string) (*url.URL, error) { return parse(rawURL) }

func requestDeletion(ctx context.Context, client *http.Client, u *url.URL, secret string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodDelete, u.String(), nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+secret)
	res, body, err := exchange(client, req)
	if err != nil {
		return err
	}
	return checkDeleted(u.Host, res, body)
}

// hintDelete is appended to the error for an unexpected response.
const hintDelete = "tokens can be deleted only from elastic-etcd discovery serve, and only if its version supports admin secrets"

func checkDeleted(host string, res *http.Response, body []byte) error {
	switch {
	case res.StatusCode == http.StatusOK && strings.Contains(string(body), `"delete"`):
		return nil
	case res.StatusCode == http.StatusNotFound:
		return &joiner.Refusal{Err: errors.New(host + ": there is no such token")}
	}
	return responseError(host, res, body, hintDelete)
}
