package backup

// A backup has etcd's users, its roles and the setting of auth only in its snapshot, because the saved changes have
// only keys.

import (
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Users says how the users of a full restore differ from those that the cluster had at the restored revision.
type Users struct {
	From time.Time // when the snapshot that has them was taken
	// AreOlder means that a user, a role or the setting of auth was changed after that.
	AreOlder bool
	// LacksAuth means that auth is off in the snapshot, and LosesAuth that it is also known to have been on at the restored
	// revision. If only AreOlder and LacksAuth are set, auth may have been turned on after the last saved write.
	LacksAuth, LosesAuth bool

	around string // a more exact warning, for a snapshot that is rewound
}

// Warnings returns what the operator must know before a full restore.
func (u Users) Warnings() (all []string) {
	older := "etcd's users or roles were changed after the snapshot, and a restore on a host without data takes the older ones of " +
		u.From.Local().Format(format.ZonedTime)
	switch {
	case u.around != "":
		all = append(all, u.around)
	case u.AreOlder && u.LacksAuth && !u.LosesAuth:
		all = append(all, older+"; auth will then be off, even if it was turned on since")
	case u.AreOlder:
		all = append(all, older)
	}

	if u.LosesAuth {
		all = append(all, "auth is off in the snapshot, although it was on at the restored revision, "+
			"so a restore turns it on, and refuses if it cannot")
	}
	return all
}

// usersOf compares the snapshot of a choice with the last manifest that describes the cluster at the chosen moment.
// That of a damaged snapshot counts too.
func (l Listing) usersOf(c Choice) Users {
	revision := c.State().Revision
	u := Users{From: c.FileTime(), LacksAuth: c.AuthRevision != 0 && !c.HasAuth}
	u.AreOlder = (revision == c.Revision && c.HasOlderUsers) || c.changesHaveOtherUsers()

	var last Stored
	for _, s := range l.Snapshots {
		isAfterMoment := s.FileRevision() > revision || (!c.At.Time.IsZero() && s.FileTime().After(c.At.Time))
		isWitness := s.Timeline.ID == c.Timeline.ID && s.Cluster == c.Cluster && s.Unverified == nil && s.AuthRevision != 0
		if isWitness && !isAfterMoment && last.precedes(s) {
			last = s
		}
	}

	hasOtherUsers := last.AuthRevision != c.AuthRevision || (last.HasAuth && !c.HasAuth)
	u.AreOlder = u.AreOlder || (c.AuthRevision != 0 && c.precedes(last) && hasOtherUsers)

	wasOn := last.HasAuth
	for _, s := range l.Segments {
		isWitness := TimelineOfSegment(s.Name) == c.Timeline.ID && s.Unverified == nil && s.AuthRevision != 0
		if isWitness && s.After < revision && revision <= s.Revision && last.FileRevision() < revision {
			wasOn = s.HasAuth
		}
	}

	u.LosesAuth = u.LacksAuth && wasOn
	return u
}

func (c Choice) changesHaveOtherUsers() bool {
	i := slices.IndexFunc(c.Changes.Segments, func(s StoredSegment) bool { return s.Revision >= c.At.Revision })
	if !c.NeedsRebuild() || i < 0 {
		return false
	}

	segment := c.Changes.Segments[i]
	hasSameUsers := segment.AuthRevision == c.AuthRevision && segment.HasAuth == c.HasAuth
	return segment.Basis != "" && segment.Fingerprint != c.Fingerprint && !hasSameUsers
}

// withUsersAt returns the substitute whose users are closest to a moment in the changes, if the chosen snapshot has
// older ones.
func (l Listing) withUsersAt(chosen Stored, at snapcatalog.Checkpoint) Stored {
	hasOtherUsers := func(s Stored) bool { return Choice{Stored: s, At: at}.changesHaveOtherUsers() }
	for _, s := range l.Snapshots {
		hasMoment := s.FileRevision() < at.Revision && at.Revision <= s.Revision
		isCloser := !hasOtherUsers(s) || s.AuthRevision > chosen.AuthRevision
		if s.IsSubstitute() && s.isSoundOn(chosen.Timeline.ID) && hasMoment && hasOtherUsers(chosen) && isCloser {
			chosen = s
		}
	}
	return chosen
}

// usersAround says so if the users at a revision may differ from those in the snapshot that is rewound to it.
func (l Listing) usersAround(lineage snapcatalog.Lineage, chosen snapcatalog.Entry, revision int64) string {
	timeOf := func(e snapcatalog.Entry) string { return l.SnapshotOf(e).FileTime().Local().Format(format.ZonedTime) }
	text := "etcd's users or roles were changed around that moment, and the snapshot has those of " + timeOf(chosen)
	for _, h := range lineage {
		if other, found := h.WithOtherUsers(chosen, revision); found && h.Timeline.ID == chosen.Timeline.ID {
			return fmt.Sprintf("%s; those of %s are in %s", text, timeOf(other), format.ShellWord(other.Location))
		}
	}
	if revision <= chosen.AuthChanged {
		return text
	}
	return ""
}
