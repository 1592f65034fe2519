package discovery

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"

	client "go.etcd.io/etcd/client/v2"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// Forget deletes a registration, so that hosts stop contacting a member that was removed. It is not
// an error if the registration does not exist.
//
// Never call Forget for the registration of an initial member, that is, for one of the first N in a
// token of size N. That would free its slot, and a second cluster could then be bootstrapped.
func (v *V2) Forget(ctx context.Context, e joiner.Entry) error {
	if err := v.Forgettable(e); err != nil {
		return err
	}
	_, err := v.keys.Delete(ctx, path.Join("/", v.path, e.Key), nil)
	if err == nil || hasCode(err, client.ErrorCodeKeyNotFound) {
		return nil
	}
	return fmt.Errorf("delete registration %s (key %s) from %s: %s", quote(e.Value), quote(e.Key), v.service, v.reason(err))
}

// Forgettable returns an error if Forget would refuse to delete e. It sends no request.
func (v *V2) Forgettable(e joiner.Entry) error {
	err := checkDeletableKey(e)
	if err == nil && e.Value == "" { // a directory has no value
		err = fmt.Errorf("its key %s is a directory or empty: delete it by hand", quote(e.Key))
	}
	if err != nil {
		return fmt.Errorf("delete registration %s from %s: %w", quote(e.Value), v.service, err)
	}
	return nil
}

// checkDeletableKey accepts only a key that is a single path element. Any other key could resolve
// to a different registration, or to the size of the token.
func checkDeletableKey(e joiner.Entry) error {
	if e.Key == "" || e.Key == "." || e.Key == ".." || strings.ContainsAny(e.Key, "/ \t\r\n") {
		return fmt.Errorf("its key %s is not the key of a registration: delete it by hand", quote(e.Key))
	}
	return nil
}

// Forget deletes a registration, like V2.Forget. Other clients may write to the same key space, so
// it deletes the key only if it still has the value that was read.
func (v *V3) Forget(ctx context.Context, e joiner.Entry) error {
	if err := v.Forgettable(e); err != nil {
		return err
	}
	err := v.do(ctx, func(ctx context.Context, kv clientv3.KV) error {
		return deleteIfUnchanged(ctx, kv, v.key("members", e.Key), e.Value)
	})
	if err == nil {
		return nil
	}
	return fmt.Errorf("delete registration %s from %s: %s", quote(e.Value), v.name, v.reason(err))
}

// Forgettable returns an error if Forget would refuse to delete e. It sends no request.
func (v *V3) Forgettable(e joiner.Entry) error {
	if err := checkDeletableKey(e); err != nil {
		return fmt.Errorf("delete registration %s from %s: %w", quote(e.Value), v.name, err)
	}
	return nil
}

// deleteIfUnchanged deletes a registration if it still has the given value. Look trims the white
// space around keys and values, so the stored ones are compared in trimmed form.
func deleteIfUnchanged(ctx context.Context, kv clientv3.KV, key, value string) error {
	found, err := kv.Get(ctx, key, clientv3.WithPrefix(), clientv3.WithLimit(maxEntries))
	if err != nil {
		return err
	}

	for _, old := range found.Kvs {
		switch now := strings.TrimSpace(string(old.Value)); {
		case strings.TrimSpace(string(old.Key)) != key: // a different key with the same prefix
		case now == value:
			return deleteV3(ctx, kv, string(old.Key), old.ModRevision)
		default:
			err = fmt.Errorf("it has changed to %s", quote(now))
		}
	}

	return err
}

// deleteV3 deletes a key if its modification revision is still the given one.
func deleteV3(ctx context.Context, kv clientv3.KV, key string, revision int64) error {
	resp, err := kv.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
		Then(clientv3.OpDelete(key)).Else(clientv3.OpGet(key, clientv3.WithKeysOnly())).Commit()
	if err != nil || resp.Succeeded || len(resp.Responses[0].GetResponseRange().Kvs) == 0 {
		return err
	}
	return errors.New("it was registered again in the meantime")
}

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
