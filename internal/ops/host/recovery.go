package host

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// makeAlone carries out the recovery plan that is recorded in the data directory. A recovery makes this host the only
// member of a cluster that has lost its quorum.
//
// Before etcd starts, makeAlone also edits keys in its database. It suspends Patroni's elections, because the recovered
// keys may be outdated (see package elections). And it starts a new timeline, which is the history of the data since a
// bootstrap, a restore or a recovery.
func (w *World) makeAlone(ctx context.Context) error {
	h := w.host
	p := h.settings.Policy
	d := w.seen.Disk
	now := time.Now()
	old := backup.DataOf(p.DataDir, d, now)
	edits := &recoveryEdits{timeline: old.Timeline.Recovered(backup.NewTimelineID(), d.Recovery.Plan, old.Revision, now)}
	edits.Plan = elections.Plan{Recovers: true, NoUnit: p.Unit == ""}
	// The operator has chosen this data, whatever the host knew about it.
	if err := h.ForgetData(d.ClusterID, d.MemberID); err != nil {
		return err
	}

	h.disk.PeerURLs = p.PeerURLs
	// MakeAlone calls the editor, which collects the warnings that are logged below.
	h.disk.Editor = edits
	if err := h.disk.MakeAlone(p.DataDir, p.WALDir, d.Recovery.Mark(now)); err != nil {
		return err
	}

	for _, warning := range edits.Warnings() {
		logrole.Warn(h.Log(), warning)
	}

	edits.AwaitQuietPeriod(ctx, now, h.Log())
	return nil
}

// recoveryEdits implements revbump.Editor.
type recoveryEdits struct {
	elections.Plan
	timeline snapcatalog.Timeline
}

func (e *recoveryEdits) Edits() []revbump.Edit {
	return append(e.Plan.Edits(), revbump.Edit{Key: snapcatalog.TimelineKey, Value: string(e.timeline.Value())})
}
