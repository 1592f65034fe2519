package keyhistory_test

import (
	"fmt"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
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
