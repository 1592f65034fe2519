package restore

// A restore takes only the keys back in time. Older users would let a removed client in again, and an older setting of
// auth would open all keys to the network.

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/sirupsen/logrus"
	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// SnapshotUsersFlag is the flag for Newer.SnapshotUsers.
const SnapshotUsersFlag = "snapshot-users"

// Logins are the users and roles in a database, and what tells whose data that is.
//
// It is a stored format.
type Logins struct {
	Auth     revbump.Auth         `json:"auth"`
	Timeline snapcatalog.Timeline `json:"timeline"`
	Members  []string             `json:"members"` // their IDs

	place string // for messages
}

func readLogins(db io.ReaderAt, size int64) (l Logins, err error) {
	if l.Auth, l.Members, err = datadir.StoredAuth(db, size); err == nil {
		l.Timeline = backup.TimelineIn(db, size, 0)
	}
	return l, err
}

// follows reports whether l is later data of the same cluster as earlier. The empty cluster of a package is not, and
// neither is another cluster that was restored on this host.
func (l Logins) follows(earlier Logins) bool {
	own, other := l.Timeline, earlier.Timeline
	isNoOlder := l.Auth.Revision >= earlier.Auth.Revision
	switch {
	case other.ID == "": // no backup had started a timeline yet
		return isNoOlder && slices.ContainsFunc(l.Members, func(id string) bool { return slices.Contains(earlier.Members, id) })
	case own.ID == other.ID:
		return isNoOlder
	case own.Recovery != other.Recovery && !isNoOlder: // a recovery from a survivor that had missed changes of users
		return false
	case own.Parent == other.ID:
		return true
	}

	// A timeline lists its relatives together with the other clusters that it has replaced. If it was stored without its
	// root, a common hash of a password tells them apart, because that is salted.
	isListed := slices.ContainsFunc(own.Earlier, func(p snapcatalog.Position) bool { return p.Timeline == other.ID })
	return isListed && (own.HasRootOf(other) || datadir.SharePassword(l.Auth, earlier.Auth))
}

// repeats reports whether nothing has changed since earlier. The hashes of passwords cannot tell, because each member of
// etcd 3.4 salts them itself.
func (l Logins) repeats(earlier Logins) bool {
	isSameTimeline := earlier.Timeline.ID == "" || l.Timeline.ID == earlier.Timeline.ID
	return isSameTimeline && l.Auth.Revision == earlier.Auth.Revision && l.Auth.On == earlier.Auth.On
}

// usersFacts are what decides about the users of a restored cluster.
type usersFacts struct {
	snapshot Logins
	later    []Logins // candidates, oldest first
	// hadAuth means that a manifest shows auth as enabled. Its database may be unreadable, or have only changed keys.
	hadAuth bool
	// adminHasCertificate means that root needs no password, because the secret issues its certificate.
	adminHasCertificate bool
}

var errAuthWasOn = errors.New("the backups show that auth was enabled, but no data that can be read has the user root, " +
	"so the restored cluster would let anyone read and write all keys")

// chooseUsers returns the latest users of the snapshot's cluster. Auth stays on if it is on in any of the data.
func chooseUsers(f usersFacts) (Logins, error) {
	chosen, isOn := f.snapshot, f.snapshot.Auth.On || f.hadAuth
	for _, l := range f.later {
		lacksRoot := l.Auth.Users[secret.AdminName] == nil && chosen.Auth.Users[secret.AdminName] != nil
		if l.follows(chosen) {
			isOn = isOn || l.Auth.On
			if l.repeats(chosen) {
				l.Auth = chosen.Auth
			}
			if !isOn || !lacksRoot { // without root, nobody could manage the users
				chosen = l
			}
		}
	}

	chosen.Auth.On = isOn
	switch {
	case !isOn || chosen.Auth.Users[secret.AdminName] != nil:
		return chosen, nil
	case !f.adminHasCertificate:
		return chosen, errAuthWasOn
	}

	chosen.Auth = withAdmin(chosen.Auth)
	return chosen, nil
}

// withAdmin adds the user and the role root, as elastic-etcd auth enable does.
func withAdmin(a revbump.Auth) revbump.Auth {
	const root = secret.AdminName
	user, _ := proto.Marshal(&authpb.User{Name: []byte(root), Roles: []string{root}, Options: &authpb.UserAddOptions{NoPassword: true}})
	role, _ := proto.Marshal(&authpb.Role{Name: []byte(root)}) // neither can fail
	users, roles := map[string][]byte{root: user}, map[string][]byte{root: role}
	maps.Copy(users, a.Users)
	maps.Copy(roles, a.Roles)
	return revbump.Auth{On: a.On, Revision: a.Revision + 1, Users: users, Roles: roles}
}

// planUsers returns the users that replace those of the snapshot, or nil. It logs how the two differ.
func (op Opened) planUsers(log logrus.FieldLogger, s settings.Settings) (*revbump.Auth, error) {
	info, err := op.File.Stat()
	if err != nil {
		return nil, err
	}

	f, err := op.Newer.observeUsers(io.NewSectionReader(op.File, 0, info.Size()), s)
	if err != nil {
		return nil, err
	}

	if op.Snapshot.IsRewound() {
		f.snapshot.Timeline = op.whole.timeline // the users are not rewound
	}

	_ = datadir.EachDatabase(s.Policy.DataDir, takenAt(op.Snapshot), func(db io.ReaderAt, size int64) error {
		l, err := readLogins(db, size)
		if err == nil { // damaged data may be the reason for the restore
			l.place = "this host's data"
			f.later = append(f.later, l)
		}
		return nil
	})

	if len(s.Policy.Unrelated) > 0 {
		f = usersFacts{snapshot: f.snapshot}
	}
	return op.Newer.announceUsers(f, s, log)
}

// PreviewUsers logs what a host without data does with the users of a snapshot.
func (n Newer) PreviewUsers(snapshot *io.SectionReader, s settings.Settings, log logrus.FieldLogger) error {
	f, err := n.observeUsers(snapshot, s)
	if err == nil {
		_, err = n.announceUsers(f, s, log)
	}
	return err
}

func (n Newer) announceUsers(f usersFacts, s settings.Settings, log logrus.FieldLogger) (*revbump.Auth, error) {
	latest, err := chooseUsers(f)
	if latest.Auth.Revision < n.unreadAuthRevision && !n.SnapshotUsers {
		return nil, exit.Refused(fmt.Errorf("the users have changed since the snapshot, and the latest backup cannot be read: %w", n.lacksKey)).
			WithHintf("pass its key as another --identity; or, to bring back each client that was removed since, pass --%s", SnapshotUsersFlag)
	}

	a := admin.NewAdvice(s, joiner.Observation{}, "the snapshot", f.snapshot.Auth.On)
	a.BackupHasAuth = f.hadAuth
	ofSnapshot, _ := datadir.AuthOf(f.snapshot.Auth) // readLogins has decoded both
	newest, _ := datadir.AuthOf(latest.Auth)
	isLater := latest.place != ""
	if n.SnapshotUsers || (err == nil && !isLater && newest.On == ofSnapshot.On) {
		for _, text := range a.Warnings(ofSnapshot, known(newest, isLater)) {
			log.Warn(text)
		}
		return nil, nil
	}

	if err != nil {
		return nil, exit.Refused(err).WithHintf("restore a later snapshot, or to restore this one with auth off, pass --%s", SnapshotUsersFlag)
	}

	for _, text := range a.Kept(ofSnapshot, newest, latest.place, "--"+SnapshotUsersFlag) {
		log.Warn(text)
	}
	return &latest.Auth, nil
}

func known(a datadir.Auth, isKnown bool) *datadir.Auth {
	if !isKnown {
		return nil
	}
	return &a
}

func (n Newer) observeUsers(snapshot *io.SectionReader, s settings.Settings) (f usersFacts, err error) {
	if f.snapshot, err = readLogins(snapshot, snapshot.Size()); err != nil {
		return f, fmt.Errorf("read the users of the snapshot: %w", err)
	}

	f.hadAuth, f.adminHasCertificate = n.HadAuth, s.IssuesCertificates()
	if l := n.Logins; l != nil {
		f.later = append(f.later, Logins{l.Auth, l.Timeline, l.Members, "the latest backup"})
	}
	return f, nil
}
