package snapcatalog

import "time"

// SavedUsers describes the users and roles in one snapshot. It is zero if there is no such snapshot.
type SavedUsers struct {
	Taken    time.Time
	Revision int64
	// AuthRevision is zero if it or HasAuth is unknown.
	AuthRevision uint64
	HasAuth      bool
	// AreOutdated means that the writer of the frequent snapshots has seen a later change.
	AreOutdated bool
}

// Auth is the state of auth in a member's database. It is zero if it is unknown.
type Auth struct {
	Revision uint64
	IsOn     bool
}

// RestoredUsers says how the users after a full restore of the latest data would differ from the cluster's. It is zero
// if no difference is known.
type RestoredUsers struct {
	From      time.Time // when the snapshot that has them was taken
	LosesAuth bool      // auth is on, and would be off
}

// RestoredUsers compares the cluster with the snapshot that a restore takes its users from. That is the later of the
// newest daily and the newest frequent one, because the changes have only keys.
func (f BackupFacts) RestoredUsers() RestoredUsers {
	ring, daily := f.Direct.RingUsers, f.Direct.DailyUsers
	used := ring
	if daily.Revision >= ring.Revision && daily.Taken.After(ring.Taken) {
		used = daily
	}

	isKnown := used.AuthRevision != 0 && f.Auth.Revision != 0
	losesAuth := isKnown && f.Auth.IsOn && !used.HasAuth
	differs := isKnown && (used.AuthRevision != f.Auth.Revision || used.HasAuth != f.Auth.IsOn)

	// A restore brings the state of the last tick, so a change since then is only as unsaved as the last writes.
	// Without a ring, the users are as old as the keys, and only the loss of auth is a surprise.
	areOlder := ring.AreOutdated && (differs || (!isKnown && used == ring))
	lacksRing := ring.Taken.IsZero() && !f.Direct.IsRingUnknown
	if !areOlder && (!lacksRing || !losesAuth) {
		return RestoredUsers{}
	}
	return RestoredUsers{From: used.Taken, LosesAuth: losesAuth}
}
