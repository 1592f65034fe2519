package restore

import (
	"cmp"
	"fmt"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/etcd/revbump"
)

// patroniEdits returns the edits that keep Patroni from promoting a stale node, and logs them.
func (r Restore) patroniEdits(log *logrus.Logger, dataDir string) ([]revbump.Edit, error) {
	plan := r.whole.patroni
	info, err := r.File.Stat()
	if err == nil {
		err = cmp.Or(plan.Read(r.File, info.Size()), r.whole.patroniErr)
	}
	if r.AsIs {
		if len(plan.Edits()) > 0 {
			log.Warn("with --as-is, Patroni gets its old keys back, so it may promote a stale node and erase newer rows")
		}
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("look for the keys of Patroni: %w; to restore without protecting Patroni, pass --as-is", err)
	}
	err = plan.ReadReplaced(dataDir, takenAt(r.Snapshot))
	edits := plan.Edits()
	if err != nil && len(edits) > 0 {
		log.Warnf("this host's old data cannot be read (%v), so nodes that joined Patroni after the snapshot may be unknown: start those first", err)
	}
	for _, warning := range plan.Warnings() {
		warning.Log(log.Warn)
	}
	return edits, nil
}
