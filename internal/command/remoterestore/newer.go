package remoterestore

// A host gets the key of only one snapshot, so the operator's command reads the latest backup for it. The result is too large
// for a request, and is encrypted because Patroni's configuration may contain passwords.

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"path"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/ops/restore"
	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

const maxNewerSize = 64 << 20

// readNewer returns the zero value if the choice is the latest backup.
func (c Remote) readNewer(ctx context.Context, snapshots backup.Catalog, choice backup.Choice) (none restore.Newer) {
	if c.name == "" && c.Query.At.IsLatest() {
		return none
	}

	latest, exists := snapshots.LatestAfter(ctx, choice, max(revisionOf(choice), choice.FileRevision()))
	if !exists {
		return none
	}
	return restore.ReadNewer(ctx, latest.WithOptionsOf(c.readOptions()), c.Host.Log())
}

func (c Remote) readOptions() snapfile.Source {
	return snapfile.Source{Identities: c.Identities, TempDir: c.TempDir, Meter: c.Meter}
}

// uploadNewer stores n for the host of an offer, unless there is nothing in it.
func (m *Mailbox) uploadNewer(ctx context.Context, n restore.Newer, offer rules.Offer) (none rules.Upload, err error) {
	if n.IsZero() {
		return none, nil
	}

	plain, _ := json.Marshal(n) // cannot fail
	content, err := encryptFor(offer.Recipient, plain)
	if err != nil {
		return none, exit.Refused(err)
	}

	upload := rules.Upload{Name: path.Join(rules.RebuiltDir, rand.Text()+".newer.age"), SHA256: snapfile.Sum(content)}
	if err := m.Snapshots().Put(ctx, upload.Name, content); err != nil {
		return none, exit.NotNow(fmt.Errorf("no restore was requested: %w", err)).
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
