package etcdapi

import (
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestLeftByRestore: a cluster was restored from a snapshot of a cluster that had itself been restored.
// Each restore has written a marker with the members of its snapshot. Only hosts with the data of one of
// those members are reported as left behind.
func TestLeftByRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 1)
		for i, member := range []joiner.ID{7, 8} {
			key, mark := joiner.RestoredFrom([]joiner.ID{0xc0 + member}, []joiner.ID{member}, time.Now().Add(time.Duration(i)*time.Hour))
			c.keys[key] = &mvccpb.KeyValue{Key: []byte(key), Value: []byte(mark.Value())}
		}
		for name, w := range map[string]struct {
			where Where
			left  bool
		}{
			"the last one":            {Where{Data: 0xc2, Self: 8}, true},
			"the one before":          {Where{Data: 0xc3, Self: 7}, true},
			"a newer member":          {Where{Data: 0xc8, Self: 9}, true},
			"another cluster":         {Where{Data: 0xc2, Self: 9}, false},
			"the restored cluster":    {Where{Data: farID, Self: 7}, false},
			"a host without its data": {Where{}, false},
			"restored at once":        {Where{Data: 0xc2, Self: 9, Restore: joiner.Recovered{Barred: []joiner.ID{8}}}, true},
			"without that member":     {Where{Data: 0xc2, Self: 9, Restore: joiner.Recovered{Former: []joiner.ID{0xc8}}}, true},
			"restored from this one":  {Where{Data: 0xc2, Self: 9, Restore: joiner.Recovered{Barred: []joiner.ID{8}, Former: []joiner.ID{farID}}}, false},
		} {
			got := farAPI(t, c).Look(t.Context(), w.where).Recoveries
			if (len(got) == 1) != w.left || w.left && (got[0].Restored != farID || !got[0].Bars(w.where.Self) || got[0].Unread != "") {
				t.Errorf("%s: %+v", name, got)
			}
		}
	})
}
