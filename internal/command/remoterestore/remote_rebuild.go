package remoterestore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"path"
	"sync/atomic"
	"time"

	"filippo.io/age"

	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/joiner"
)

// explainRebuild adds the next step to an error that has kept this machine from adding the changes to a snapshot.
func explainRebuild(choice backup.Choice, source snapfile.Source, cause error) error {
	if exit.Code(cause) == joiner.ExitNeedsHuman {
		return cause
	}
	return exit.NotNow(fmt.Errorf("no restore was requested, because this machine cannot add the changes to the snapshot: %w", cause)).
		WithHintf("run this command again, on a machine where TMPDIR (now %s) has room for twice the database and its changes; "+
			"or, to lose the writes after revision %d, pass --at=%[2]d", source.TempDirOrDefault(), choice.WithoutChanges)
}

// uploadRebuilt stores a snapshot beside the token, where the operator can write and every host can read. The file key
// that it returns is the only one that opens it.
func (remote Remote) uploadRebuilt(ctx context.Context, choice backup.Choice, db *io.SectionReader) (snap rules.Snapshot, fileKey []byte, err error) {
	identity, err := age.GenerateHybridIdentity()
	if err != nil {
		return snap, nil, exit.Unexpected(err)
	}

	origin := rules.Origin{Name: choice.Name, Place: rules.PlaceOf(remote.Mailbox.directoryOf(choice.Store))}
	m := backup.Manifest{Name: origin.RebuiltName(rand.Text())}
	to := backup.Destination{Store: remote.Mailbox.Snapshots(), Recipients: []age.Recipient{identity.Recipient()}}
	plain := &countedContent{db: io.NewSectionReader(db, 0, db.Size())}
	defer remote.Meter.Start(progress.Task{What: "uploading the snapshot with its changes", Size: db.Size(), Done: plain.read.Load})()
	if err := to.Write(ctx, &m, snapfile.Compressed(plain), db.Size()); err != nil {
		return snap, nil, exit.NotNow(fmt.Errorf("no restore was requested: %w", err)).
			WithHintf("run this command again, with credentials that may write to %s", to.Store.SignedAs())
	}

	snap = rules.Snapshot{Name: m.Name, Size: m.Size, SHA256: m.SHA256, HeaderSHA256: m.HeaderSHA256}
	header, err := sourceOf(to.Store, snap).Header(ctx)
	if err == nil {
		fileKey, err = age.DecryptHeader(header, identity)
	}
	return snap, fileKey, err
}

// countedContent counts the bytes that have been taken from a database.
type countedContent struct {
	db   io.Reader
	read atomic.Int64
}

func (c *countedContent) Read(b []byte) (int, error) {
	n, err := c.db.Read(b)
	c.read.Add(int64(n))
	return n, err
}

// WriteTo appends the hash that makes a snapshot of the database.
func (c *countedContent) WriteTo(w io.Writer) (int64, error) {
	hash := sha256.New()
	size, err := io.CopyBuffer(io.MultiWriter(hash, w), struct{ io.Reader }{c}, make([]byte, 1<<20))
	if err != nil {
		return size, err
	}

	n, err := w.Write(hash.Sum(nil))
	return size + int64(n), err
}

// discardRebuilt frees the space of the uploads of a request that no host will read any more.
func (m *Mailbox) discardRebuilt(ctx context.Context, snap rules.Snapshot) {
	m.discardUpload(ctx, snap.Name)
	m.discardUpload(ctx, snap.Newer.Name)
}

// discardUpload ignores an object outside RebuiltDir. A failure is harmless, because nobody has the key.
func (m *Mailbox) discardUpload(ctx context.Context, name string) {
	if path.Dir(name) != rules.RebuiltDir {
		return
	}
	if err := m.Snapshots().Delete(ctx, name); err != nil {
		_ = m.Snapshots().Discard(ctx, name) // which needs no right to delete
	}
}

// discardAllRebuilt also finds the uploads of commands that were interrupted. It is safe only while a restored cluster
// runs, because no request can succeed then.
func (m *Mailbox) discardAllRebuilt(ctx context.Context) {
	const timeout, maxListed = 10 * time.Second, 100
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	uploads, _ := m.Snapshots().Objects.Sub(rules.RebuiltDir).List(ctx, maxListed)
	for _, upload := range uploads {
		if upload.Size > 0 {
			m.discardUpload(ctx, path.Join(rules.RebuiltDir, upload.Name))
		}
	}
}
