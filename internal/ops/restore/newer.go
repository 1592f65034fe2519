package restore

// A restore may go back in time, but two things must not: which nodes Patroni has, because one that joined later may have the
// newest rows, and the cluster's settings. A member finds both in its old data. A new host has only the later backups.

import (
	"context"
	"io"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// Newer is what a restore takes from the latest backup, if it restores an earlier one.
//
// It is a stored format.
type Newer struct {
	Patroni  elections.Keys `json:"patroni,omitzero"`
	Settings []byte         `json:"settings,omitempty"` // the signed record
	// HadAuth does not change the restored data. It makes the restore warn if that has auth off.
	HadAuth bool `json:"had_auth,omitempty"`
}

// IsZero reports whether there is nothing to take.
func (n Newer) IsZero() bool { return len(n.Patroni.Existed) == 0 && n.Settings == nil && !n.HadAuth }

// ReadNewer only warns if the latest backup cannot be read, because that may be why the operator has chosen an earlier one.
func ReadNewer(ctx context.Context, latest snapfile.Source, log logrus.FieldLogger) Newer {
	log.Info("reading the latest backup too, for the nodes of Patroni and the cluster's settings")

	n := Newer{HadAuth: latest.HadAuth}
	latest.TrustsDigest = true
	err := latest.Read(ctx, func(db *io.SectionReader, _ snapfile.Snapshot) (err error) {
		n.Settings = readStoredKeys(db, db.Size()).settings
		n.Patroni, err = elections.ReadKeys(db, db.Size())
		return err
	})
	if err != nil {
		log.Warnf("the latest backup cannot be read, so settings that were changed later may be lost, "+
			"and any node that has joined Patroni later must be started first: %v", err)
		return Newer{HadAuth: latest.HadAuth}
	}

	return n
}

// WithNewer reads the latest backup too, if that has later writes than the chosen one. This takes as long again, so it
// is done only if the caller wants the settings, or if the snapshot has Patroni's keys, whose election is held.
func (op Opened) WithNewer(ctx context.Context, chosen snapfile.Source, wantsSettings bool, log logrus.FieldLogger) Opened {
	if chosen.Latest == nil {
		return op
	}

	latest, exists := chosen.Latest(ctx, 0) // enabling auth raises no revision
	op.Newer.HadAuth = latest.HadAuth
	hasLaterWrites := exists && latest.State.Revision > max(op.Snapshot.Revision, op.Snapshot.LastRevision)
	if hasLaterWrites && (wantsSettings || op.holdsElections()) {
		op.Newer = ReadNewer(ctx, latest.WithOptionsOf(chosen), log)
	}
	return op
}

func (op Opened) holdsElections() bool {
	info, err := op.File.Stat()
	if err != nil || op.AsIs {
		return false
	}

	var plan elections.Plan
	return plan.Read(op.File, info.Size()) == nil && len(plan.Edits()) > 0 // Prepare reports an error
}
