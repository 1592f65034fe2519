package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/e2e/harness/history"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Store returns a connection for history.Client.
func (h *Host) Store() (history.Store, error) {
	if strings.HasPrefix(h.Version, "2.") {
		return &store2{newV2(h)}, nil
	}
	a, err := newV3(h)
	if err != nil {
		return nil, err
	}
	return &store3{a}, nil
}

// StoreOf wraps a client as a connection for history.Client. Closing the connection closes the client.
func StoreOf(client *clientv3.Client) history.Store { return &store3{&v3{client: client}} }

type store3 struct{ *v3 }

func (s *store3) Put(ctx context.Context, key, value string) error { return s.put(ctx, key, value) }

func (s *store3) Get(ctx context.Context, key string) (string, bool, error) { return s.get(ctx, key) }

func (s *store3) Close() error { return s.close() }

func (s *store3) CAS(ctx context.Context, key, old, value string) (bool, error) {
	is := clientv3.Compare(clientv3.Value(key), "=", old)
	if old == "" {
		is = clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
	}
	r, err := s.client.Txn(ctx).If(is).Then(clientv3.OpPut(key, value)).Commit()
	if err != nil {
		return false, err
	}
	return r.Succeeded, nil
}

type store2 struct{ *v2 }

func (s *store2) Put(ctx context.Context, key, value string) error { return s.put(ctx, key, value) }

func (s *store2) Get(ctx context.Context, key string) (string, bool, error) { return s.get(ctx, key) }

func (s *store2) Close() error { return s.close() }

func (s *store2) CAS(ctx context.Context, key, old, value string) (bool, error) {
	form := url.Values{"value": {value}, "prevValue": {old}}
	if old == "" {
		form = url.Values{"value": {value}, "prevExist": {"false"}}
	}
	_, err := s.do(ctx, http.MethodPut, "/v2/keys/"+key, "application/x-www-form-urlencoded", []byte(form.Encode()))
	var status httpError
	if errors.As(err, &status) && status.isFailedComparison() {
		return false, nil
	}
	return err == nil, err
}

// isFailedComparison reports whether a compare-and-swap failed because the key has another value or does not exist.
func (e httpError) isFailedComparison() bool {
	return e.code == http.StatusPreconditionFailed || e.code == http.StatusNotFound
}

// WaitSame waits until all hosts have the same data at the same revision.
func (l *Lab) WaitSame(hosts ...*Host) {
	l.t.Helper()
	l.WaitFor("the same data on all members", func(ctx context.Context) error { return checkSameData(ctx, hosts) })
}

// checkSameData queries all hosts concurrently, because querying them in turn takes too long on a busy
// machine.
func checkSameData(ctx context.Context, hosts []*Host) error {
	digests := make([]string, len(hosts))
	errs := make([]error, len(hosts))
	var asked sync.WaitGroup
	for i, h := range hosts {
		asked.Go(func() { digests[i], errs[i] = h.digest(ctx) })
	}

	asked.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}

	for i, h := range hosts {
		if digests[i] != digests[0] {
			return fmt.Errorf("%s has %s, %s has %s", hosts[0].Name, digests[0], h.Name, digests[i])
		}
	}

	return nil
}

// digest returns a digest of all data in the host's own store.
func (h *Host) digest(ctx context.Context) (string, error) {
	if strings.HasPrefix(h.Version, "2.") {
		r, err := newV2(h).do(ctx, http.MethodGet, "/v2/keys/?recursive=true&sorted=true", "", nil)
		return string(r.body), err
	}
	return ask(h, func(a api) (string, error) {
		r, err := a.(*v3).client.HashKV(ctx, h.ClientURL(), 0)
		if err != nil {
			return "", err
		}
		return fmt.Sprintf("hash %d at revision %d, compacted %d", r.Hash, r.Header.Revision, r.CompactRevision), nil
	})
}
