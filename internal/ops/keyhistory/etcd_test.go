package keyhistory_test

import (
	"context"
	"fmt"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestEachIgnoresWritesBetweenPages(t *testing.T) {
	const keys = 100
	server := fakekv.Start(t)
	var before int64
	for i := range keys {
		before = server.Write(fmt.Sprintf("/%d=old", i))
	}

	count := 0
	at, err := server.Client().Each(t.Context(), 0, keyhistory.Spans{{Key: "/", IsPrefix: true}}, func(*mvccpb.KeyValue) {
		count++
		server.Write("/")
	})
	if err != nil || at != before || count != keys {
		t.Errorf("got %d keys at revision %d, %v, want %d at revision %d", count, at, err, keys, before)
	}
}

// slowCluster answers only a patient host.
type slowCluster struct{ host.Observer }

func (c slowCluster) Observe(ctx context.Context, s settings.Settings) (joiner.Observation, error) {
	if !s.Patient {
		return joiner.Observation{}, context.DeadlineExceeded
	}
	return c.Observer.Observe(ctx, s)
}

func TestConnectWaitsForASlowCluster(t *testing.T) {
	w := hosttest.New(t, 3)
	h := w.Host
	w.Parts.Observer = slowCluster{h.API().Observer}

	if _, err := keyhistory.Connect(t.Context(), h, "read keys"); err != nil {
		t.Error(err)
	}
}
