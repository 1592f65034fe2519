package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/diagnosis"
	"github.com/sttts/elastic-etcd/internal/state/commandlog"
	"github.com/sttts/elastic-etcd/joiner"
)

// Markers are what the cluster has recorded about its last recovery, its last restore and the operators' commands.
type Markers struct {
	Commands []commandlog.Entry
	Recovery joiner.RecoveryMarker
	Restored time.Time
}

// readMarkers omits what it cannot read. The shared history is then unreadable too, which the report says.
func readMarkers(ctx context.Context, store etcdapi.Store) (m Markers) {
	if key, err := store.Get(ctx, joiner.RecoveryMarkerKey); err == nil && key.Revision != 0 {
		m.Recovery = joiner.ParseRecoveryMarker(key.Value)
	}
	m.Commands, _ = commandlog.Read(ctx, store)
	keys, _ := store.List(ctx, joiner.RestoredKeys)
	for _, key := range keys {
		if t := joiner.ParseRecoveryMarker(key.Value).Time; t.After(m.Restored) {
			m.Restored = t
		}
	}
	return m
}

// resumeTime is how long after a restore or a recovery Patroni is expected to have a primary again. It includes the time
// that the operator takes to start etcd and Patroni.
const resumeTime = 30 * time.Minute

// precede reports whether p is the first promotion after a restore or a recovery. Patroni demotes its primary while etcd
// is down, and records a promotion even if the same node takes over again.
func (m Markers) precede(p, previous patroni.Promotion) bool {
	for _, t := range []time.Time{m.Recovery.Time, m.Restored} {
		t = t.Add(-diagnosis.ClockTolerance)
		if previous.Time.Before(t) && p.Time.After(t) && p.Time.Sub(t) < resumeTime {
			return true
		}
	}
	return false
}

// restoreSummary reports a restore in the period, and the promotions that a restore or a recovery made necessary.
func (r Report) restoreSummary() (lines []string) {
	if r.Restored.After(r.Since) && r.Restored.Before(r.Until) {
		lines = append(lines, fmt.Sprintf("The cluster was restored from a snapshot at %s. Outages before that are not shown.", formatTime(r.Restored, r.Now)))
	}
	for _, f := range r.Failovers {
		if f.followsRestore {
			lines = append(lines, f.text(r.Now)+". A promotion is expected after etcd was restored or recovered.")
		}
	}
	return lines
}
