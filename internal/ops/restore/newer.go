package restore

// A restore may go back in time, but three things must not: which nodes Patroni has, because one that joined later may have the
// newest rows, the cluster's settings, and its users. A member finds them in its old data. A new host has only the later backups.

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"

	"filippo.io/age"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Newer is what a restore takes from the latest backup, if it restores an earlier one.
//
// It is a stored format.
type Newer struct {
	Patroni  elections.Keys `json:"patroni,omitzero"`
	Settings []byte         `json:"settings,omitempty"` // the signed record
	// Cluster is that of the latest backup, which differs from the snapshot's if a restore lies between them.
	Cluster joiner.ID `json:"cluster,omitzero"`
	// HadAuth means that a manifest shows auth as enabled.
	HadAuth bool    `json:"had_auth,omitempty"`
	Logins  *Logins `json:"logins,omitempty"`
	// SnapshotUsers means that the operator wants the users of the snapshot, whatever later data has.
	SnapshotUsers bool `json:"snapshot_users,omitempty"`
	// Retired are the public keys of the operator's identities, if none of them opens the latest backup.
	Retired []string `json:"retired,omitempty"`

	// lacksKey is set if the latest backup is sound, but encrypted for a key that the operator has not given.
	lacksKey error
	// unreadAuthRevision is that of such a backup, if it has other users than the snapshot.
	unreadAuthRevision uint64
}

// HasOtherUsers reports whether a later backup has other users than the snapshot, or another setting of auth.
func (n Newer) HasOtherUsers() bool { return n.HadAuth || n.Logins != nil || n.unreadAuthRevision != 0 }

// IsZero reports whether there is nothing to take.
func (n Newer) IsZero() bool {
	return len(n.Patroni.Existed) == 0 && n.Settings == nil && !n.HadAuth && n.Logins == nil && !n.SnapshotUsers && n.Retired == nil
}

// WithLatest adds the latest backup, if that has other users than the chosen one, or later writes that the caller wants.
// It only warns if that fails, because that may be why the operator has chosen an earlier backup.
func (n Newer) WithLatest(ctx context.Context, chosen, latest snapfile.Source, wantsWrites bool, log logrus.FieldLogger) Newer {
	n.HadAuth = chosen.HadAuth || latest.HadAuth
	hasOtherUsers := latest.AuthRevision != 0 && (latest.AuthRevision != chosen.AuthRevision || latest.HadAuth != chosen.HadAuth)
	if !wantsWrites && !hasOtherUsers {
		return n
	}

	log.Info("reading the latest backup too, for the users, the nodes of Patroni and the cluster's settings")
	read := n
	latest.TrustsDigest = true
	latest.Only = func(key []byte) bool { return bytes.HasPrefix(key, []byte(records.Prefix)) || patroni.MayOwn(key) }
	err := latest.Read(ctx, func(db *io.SectionReader, snapshot snapfile.Snapshot) (err error) {
		read.Cluster = clusterOf(snapshot)
		logins, unread := readLogins(db, db.Size())
		read.Logins, read.Settings = &logins, readStoredKeys(db, db.Size()).settings
		read.Patroni, err = elections.ReadKeys(db, db.Size())
		return errors.Join(unread, err)
	})
	if snapfile.LacksKey(err) {
		classic, postQuantum := recipientsOf(latest.Identities)
		n.lacksKey, n.Retired = err, slices.Concat(classic, postQuantum)
		if hasOtherUsers {
			n.unreadAuthRevision = latest.AuthRevision
		}
	}
	if err != nil {
		log.Warnf("the latest backup cannot be read, so later changes of users and settings may be lost, "+
			"and any node that has joined Patroni later must be started first: %v", err)
		return n
	}

	return read
}

// WithNewer looks at the latest backup too. Its later writes matter only if the caller wants the settings, or if the
// snapshot has Patroni's keys, whose election is held.
func (op Opened) WithNewer(ctx context.Context, chosen snapfile.Source, wantsSettings bool, log logrus.FieldLogger) Opened {
	var latest snapfile.Source
	if chosen.Latest != nil {
		latest, _ = chosen.Latest(ctx, 0) // a change of the users raises no revision
	}

	if len(chosen.Identities) > 0 { // one file may have several
		op.newestHeader = newestHeader(ctx, latest, chosen)
	}

	hasLaterWrites := latest.State.Revision > max(op.Snapshot.Revision, op.Snapshot.LastRevision)
	latest = latest.WithOptionsOf(chosen).Continuing(op.File, op.Snapshot)
	op.Newer = op.Newer.WithLatest(ctx, chosen, latest, hasLaterWrites && (wantsSettings || op.holdsElections()), log)
	return op
}

// newestHeader returns the first age header that can be read, or nil.
func newestHeader(ctx context.Context, newestFirst ...snapfile.Source) (header []byte) {
	for _, s := range newestFirst {
		if s.Object != nil {
			header, _ = s.Header(ctx)
		} else if info, err := os.Stat(s.Path); err == nil && info.Mode().IsRegular() { // a pipe cannot be read again
			f, _ := os.Open(s.Path) // a file that is nil fails to read
			header, _ = age.ExtractHeader(f)
			f.Close()
		}
		if header != nil {
			break
		}
	}
	return header
}

func (op Opened) holdsElections() bool {
	info, err := op.File.Stat()
	if err != nil || op.AsIs {
		return false
	}

	var plan elections.Plan
	return plan.Read(op.File, info.Size()) == nil && len(plan.Edits()) > 0 // Prepare reports an error
}
