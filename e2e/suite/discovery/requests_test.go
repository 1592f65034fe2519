package discovery

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server/etcdstore"
)

// etcdRequests matches the counters of handled KV requests in the metrics of an etcd.
var etcdRequests = regexp.MustCompile(`(?m)^grpc_server_handled_total\{.*grpc_service="etcdserverpb.KV".*\} (\d+)$`)

// TestDiscoveryServiceRequests counts the requests to the etcd that keeps the tokens.
func TestDiscoveryServiceRequests(t *testing.T) {
	slots.Parallel(t)
	lab := cluster.New(t)
	at := lab.Host(scenario.BenchmarkVersion)
	lab.Found(at)
	open := func() server.Store {
		store, err := etcdstore.Open(etcdstore.Config{Endpoints: []string{at.ClientURL()}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { store.Close() })
		return store
	}

	one, other := open(), open()
	create := func(token string) error {
		return one.Create(t.Context(), token, server.NewToken{Size: 3, By: "10.0.0.1/32"})
	}

	register := func(store server.Store, id int) error {
		_, _, err := store.Register(t.Context(), "a", fmt.Sprint(id), fmt.Sprintf("m%d=http://h%d:2380", id, id), 10)
		return err
	}

	requests := func() (n int) {
		page, err := ask(t.Context(), http.MethodGet, at.ClientURL()+"/metrics", nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range etcdRequests.FindAllStringSubmatch(page, -1) {
			of, _ := strconv.Atoi(m[1])
			n += of
		}
		return n
	}

	for _, c := range []struct {
		what string
		do   func() error
		want int
	}{
		{"the first token of an address", func() error { return create("a") }, 2},
		{"another token", func() error { return create("b") }, 1},
		{"an initial member", func() error { return register(one, 1) }, 1},
		{"an initial member at another instance", func() error { return register(other, 2) }, 2},
		{"a read", func() error { _, err := one.Load(t.Context(), "a"); return err }, 1},
		{"an initial member after a read", func() error { return register(one, 3) }, 1},
		{"a host after the initial members", func() error { return register(one, 4) }, 2},
	} {
		before := requests()
		if err := c.do(); err != nil {
			t.Errorf("%s: %v", c.what, err)
		}
		if n := requests() - before; n != c.want {
			t.Errorf("%s takes %d requests to the etcd, want %d", c.what, n, c.want)
		}
	}
}
