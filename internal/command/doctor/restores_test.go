package doctor

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestPromotionAfterRestore(t *testing.T) {
	const lastWeek = -7 * 24 * 3600
	otherNode := withPatroni(lastWeek, 20)
	otherNode.Present.Patroni[0].Promotions[0].Node = "node1"
	restoreKey, mark := joiner.RestoredFrom(nil, nil, at(0))
	for _, key := range []string{restoreKey, joiner.RecoveryMarkerKey} {
		var store hosttest.Store
		if err := store.Put(t.Context(), etcdapi.Key{Name: key, Value: []byte(mark.Value())}); err != nil {
			t.Fatal(err)
		}
		for name, c := range map[string]struct {
			Facts
			expected, failover bool
		}{
			"the same node":      {withPatroni(lastWeek, 20), true, false},
			"no earlier history": {withPatroni(20), true, false},
			"another node":       {otherNode, true, true},
			"a second promotion": {withPatroni(20, 90), true, true},
			"before":             {withPatroni(-20), false, true},
			"much later":         {withPatroni(3600), false, true},
		} {
			c.Markers = readMarkers(t.Context(), &store)
			got := strings.Join(assemble(c.Facts, incident.Analysis{}).summary(), "\n")
			if strings.Contains(got, "A promotion is expected") != c.expected || strings.Contains(got, "failed over") != c.failover {
				t.Errorf("%s, %s:\n%s", key, name, got)
			}
		}
	}
}
