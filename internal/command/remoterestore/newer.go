package remoterestore

// A restore of an earlier state takes some facts from the latest backup (restore.Newer), such as the nodes of Patroni.
// A host gets the key of only one snapshot, so the operator's command reads the latest backup for it. The result is
// uploaded separately, because it is too large for a request. It is encrypted, because Patroni's configuration may
// contain passwords.

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/ops/restore"
	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

const maxNewerSize = 64 << 20

// goesBack reports whether there may be a later backup than the chosen one.
func (remote Remote) goesBack() bool { return remote.name != "" || !remote.Query.At.IsLatest() }

// readNewer reads no further backup if the choice is the latest one.
func (remote Remote) readNewer(ctx context.Context, snapshots backup.Catalog, choice backup.Choice) restore.Newer {
	var latest snapfile.Source
	if remote.goesBack() {
		latest, _ = snapshots.LatestAfter(ctx, choice, 0) // a change of the users raises no revision
	}

	hasLaterWrites := latest.State.Revision > max(revisionOf(choice), choice.FileRevision())
	n := restore.Newer{SnapshotUsers: remote.SnapshotUsers}
	n = n.WithLatest(ctx, choice.Source(), latest.WithOptionsOf(remote.readOptions()), hasLaterWrites, remote.Host.Log())

	// What the snapshot says itself needs no upload.
	if choice.HasAuth {
		n.HadAuth = false
	}
	if l := n.Logins; l != nil && l.Auth.Revision == choice.AuthRevision && l.Auth.On == choice.HasAuth {
		n.Logins = nil
	}
	return n
}

// checkNewerUsers refuses a host whose offer shows that it would restore older users. Otherwise it names the users that
// differ, which only this machine can show before its question.
func (remote Remote) checkNewerUsers(ctx context.Context, choice backup.Choice, newer restore.Newer, offer rules.Offer) error {
	switch {
	case newer.SnapshotUsers || !newer.HasOtherUsers():
		return nil
	case !offer.KeepsUsers():
		return refusal("the waiting hosts have an older elastic-etcd, which would take the users and the setting of auth back to the snapshot",
			"launch a host with this release, and run this command again")
	}

	return choice.Source().WithOptionsOf(remote.readOptions()).Read(ctx, func(db *io.SectionReader, _ snapfile.Snapshot) error {
		return newer.PreviewUsers(db, remote.Host.Settings(), remote.Host.Log())
	})
}

func (remote Remote) readOptions() snapfile.Source {
	return snapfile.Source{Identities: remote.Identities, TempDir: remote.TempDir, Meter: remote.Meter}
}

// uploadNewer stores n for the host of an offer, unless there is nothing in it.
func (m *Mailbox) uploadNewer(ctx context.Context, n restore.Newer, offer rules.Offer) (_ rules.Upload, err error) {
	if n.IsZero() {
		return rules.Upload{}, nil
	}

	plain, _ := json.Marshal(n) // cannot fail
	content, err := encryptFor(offer.Recipient, plain)
	if err != nil {
		return rules.Upload{}, exit.Refused(err)
	}

	upload := rules.Upload{Name: path.Join(rules.RebuiltDir, rand.Text()+".newer.age"), SHA256: snapfile.Sum(content)}
	if err := m.Snapshots().Put(ctx, upload.Name, content); err != nil {
		return rules.Upload{}, exit.NotNow(fmt.Errorf("no restore was requested: %w", err)).
			WithHintf("run this command again, with credentials that may write to %s", m.Snapshots().SignedAs())
	}
	return upload, nil
}

// downloadNewer returns the zero value for a request without such an upload.
func (m *Mailbox) downloadNewer(ctx context.Context, upload rules.Upload, own age.Identity) (n restore.Newer, err error) {
	if upload.Name == "" {
		return n, nil
	}

	content, err := backup.ReadLimited(ctx, m.Snapshots(), upload.Name, maxNewerSize)
	if err != nil {
		return n, err
	}
	if snapfile.Sum(content) != upload.SHA256 {
		return n, errors.New(m.Snapshots().Location(upload.Name) + " does not match the request")
	}

	plain, err := age.Decrypt(bytes.NewReader(content), own)
	if err != nil {
		return n, fmt.Errorf("decrypt %s: %w", m.Snapshots().Location(upload.Name), err)
	}
	err = json.NewDecoder(plain).Decode(&n)
	return n, err
}
