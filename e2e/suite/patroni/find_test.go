package patroni

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
)

// TestPatroniIsFound checks that the search for Patroni finds the key of a node under bad conditions: the key sorts
// after more keys than the search reads, those keys also have a lease, which they share, and another value is too large
// to read.
func TestPatroniIsFound(t *testing.T) {
	slots.Parallel(t)
	lab := cluster.New(t)
	h := lab.Host(etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
	lab.Found(h)
	c := h.Client()
	putLeased := func(value string, keys ...string) {
		lease, err := c.Grant(t.Context(), 3600)
		for ; err == nil && len(keys) > 0; keys = keys[min(128, len(keys)):] {
			var puts []clientv3.Op
			for _, key := range keys[:min(128, len(keys))] {
				puts = append(puts, clientv3.OpPut(key, value, clientv3.WithLease(lease.ID)))
			}
			_, err = c.Txn(t.Context()).Then(puts...).Commit()
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	crowd := make([]string, 3000)
	for i := range crowd {
		crowd[i] = fmt.Sprint("/registry/events/", i)
	}

	putLeased("", crowd...)
	putLeased(strings.Repeat("x", 1200_000), "/club/members/ann")
	putLeased(`{"conn_url":"postgres://10.0.0.1:5432/postgres","version":"4.0.7"}`, "/team/db/pg1/members/a")

	w := scenario.Observer{T: t, Lab: lab, API: scenario.NewAPI(t, etcdapi.Config{}), Peer: h.PeerURL()}
	id := w.Cluster().ID
	var found patroni.Found
	lab.WaitFor("a search", func(ctx context.Context) (err error) {
		found, err = patroni.Read(ctx, w.API, id)
		return err
	})

	if len(found.Clusters) != 1 || found.Clusters[0].Dir != "/team/db/pg1" || !found.Partial {
		t.Errorf("want /team/db/pg1, and a note of what was not read; got %+v", found)
	}

	if on, err := w.API.AuthIsOn(t.Context(), id); on && err == nil {
		t.Error("auth is off")
	}
}

// TestPatroniIsUnread runs doctor as a user without a role, who cannot see whether a Patroni uses the cluster.
func TestPatroniIsUnread(t *testing.T) {
	slots.Parallel(t)
	lab := cluster.New(t)
	h := lab.Host(etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	lab.Found(h)
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}

	if _, err := h.Client().UserAdd(t.Context(), "guest", "secret"); err != nil {
		t.Fatal(err)
	}

	h.EnableAuth()
	lab.WaitFor("doctor to name the denial", func(context.Context) error {
		r := lab.Elastic("doctor", "--endpoints="+h.ClientURL(), "--user=guest", "--password-file="+password)
		if !strings.Contains(r.Stdout, "does not have the role root (patroni-unread)") {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
}
