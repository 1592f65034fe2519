package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func TestGuardPatroni(t *testing.T) {
	with := func(prefix string) etcdauth.Client {
		return etcdauth.Client{Name: "db", Rights: []etcdauth.Right{{Key: prefix, Prefix: true}}}
	}

	reader := with("/service/")
	reader.Rights[0].Access = "read"
	running := hosttest.Patroni{Version: "4.1.3"}
	for name, c := range map[string]struct {
		patroni hosttest.Patroni
		loses   etcdauth.Client
		others  []etcdauth.Client
		code    int
	}{
		"its only login":           {running, with("/service/"), []etcdauth.Client{with("/app/")}, 78},
		"it has a second one":      {running, with("/service/"), []etcdauth.Client{with("/service/pg1/")}, 0},
		"the other one needs gRPC": {running, with("/service/"), []etcdauth.Client{with("/").WithoutPassword()}, 78},
		"the other one only reads": {running, with("/service/"), []etcdauth.Client{reader}, 78},
		"another application":      {running, with("/app/"), nil, 0},
		"it is paused":             {hosttest.Patroni{Version: "4.1.3", Paused: true}, with("/service/"), nil, 0},
		"its keys cannot be read":  {hosttest.Patroni{Unreadable: errors.New("timeout")}, with("/service/"), nil, 75},
	} {
		w := hosttest.New(t, 3)
		*w.AddPatroni(t, "") = c.patroni
		if err := guardPatroni(t.Context(), w.Host, w.Cluster.ID, c.loses, c.others); exit.Code(err) != c.code {
			t.Errorf("%s: got %v, want the status %d", name, err, c.code)
		}
	}
}

func TestEndWatches(t *testing.T) {
	for name, c := range map[string]struct {
		watchers int
		failure  error
		want     string
	}{
		"nobody watches": {0, nil, "0 restarts: <nil>"},
		"a watch":        {1, nil, "1 restarts: <nil>"},
		"an outage":      {1, exit.Refused(errors.New("one voter")), "still receives new values, because the members were not restarted: one voter"},
	} {
		w, restarts := hosttest.New(t, 3), 0
		w.Watchers = c.watchers
		err := EndWatches(t.Context(), w.Host, w.Cluster, "app", func(context.Context) error { restarts++; return c.failure })
		if got := fmt.Sprintf("%d restarts: %v", restarts, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
