package status

import (
	"maps"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestFileSizesAreReadOnlyAfterAResize(t *testing.T) {
	w := hosttest.New(t, 3)
	_ = w.Keys.Put(t.Context(), etcdapi.Key{Name: hostinfo.Key(2), Value: hostinfo.Info{Size: 3}.Value()})
	if sizes := fileSizes(t.Context(), &w.Keys, w.Cluster); sizes != nil {
		t.Errorf("without a resize: %v", sizes)
	}
	w.Cluster.Size = 5
	if sizes := fileSizes(t.Context(), &w.Keys, w.Cluster); !maps.Equal(sizes, map[joiner.ID]int{2: 3}) {
		t.Errorf("after a resize: %v", sizes)
	}
}
