package maintain

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestFormerLeaderServesBeforeItIsDefragmented(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, began := hosttest.New(t, 3), time.Now()
		plan := joiner.Plan{Step: joiner.StepMoveLeader, Cluster: w.Cluster.ID, Member: &w.Cluster.Members[2]}
		err := settling{measured{w.Host}}.Do(t.Context(), plan)
		if waited := time.Since(began); err != nil || waited <= time.Second {
			t.Errorf("the defragmentation may begin %s after the leadership transfer: %v", waited, err)
		}
	})
}
