//go:build defects

package conformance

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// failsRequestsAtStop stops a member while a request to its JSON gateway waits for a lock. The lock is then released
// through another member. A fixed etcd gives the request 7 seconds to finish.
func failsRequestsAtStop(s *scenario.Scenario, version string) bool {
	s.Lab.Secure()
	hosts := s.Lab.Hosts(3, version)
	s.Lab.Found(hosts...)
	stopping, other := hosts[0], hosts[1].Client()

	holder, err := concurrency.NewSession(other)
	if err != nil {
		s.Fatal(err)
	}
	if err := concurrency.NewMutex(holder, "lock").Lock(s.Context()); err != nil {
		s.Fatal(err)
	}

	status := requestLock(s, stopping, "lock")
	s.Lab.WaitFor("the request to wait for the lock", func(ctx context.Context) error {
		waiting, err := other.Get(ctx, "lock/", clientv3.WithPrefix())
		if err == nil && waiting.Count < 2 {
			return errors.New("it has no key yet")
		}
		return err
	})

	release := time.AfterFunc(2*time.Second, func() { holder.Close() })
	defer release.Stop()
	stopping.Stop()

	// Patroni tries another member after the status 503, or if it gets no answer.
	return <-status == http.StatusInternalServerError
}

// requestLock asks the JSON gateway of a host for a lock. The channel receives the HTTP status, or 0 without an answer.
func requestLock(s *scenario.Scenario, h *cluster.Host, name string) <-chan int {
	lease, err := h.Client().Grant(s.Context(), 600)
	if err != nil {
		s.Fatal(err)
	}

	client := http.Client{Transport: &http.Transport{TLSClientConfig: s.Lab.ClientTLS()}}
	body := fmt.Sprintf(`{"name":%q,"lease":"%d"}`, base64.StdEncoding.EncodeToString([]byte(name)), lease.ID)
	status := make(chan int, 1)
	go func() {
		defer close(status)
		if res, err := client.Post(h.ClientURL()+"/v3/lock/lock", "application/json", strings.NewReader(body)); err == nil {
			res.Body.Close()
			status <- res.StatusCode
		}
	}()

	return status
}
