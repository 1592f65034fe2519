package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

// ErrPlain means that a snapshot for a bucket has no recipient.
var ErrPlain = errors.New("only an encrypted snapshot is uploaded")

// Destination describes, encrypts, stores and signs the snapshots of a cluster. When one is taken, and which older ones
// stay, is up to its callers: Saver for the daily ones, package frequent, and snapshots.Last at a power-off.
type Destination struct {
	Store      Store
	Keys       signed.Keys
	Recipients []age.Recipient
	// BacklogDir, if set, takes the rest of a snapshot whose upload has stalled, so that etcd can finish sending it.
	BacklogDir string

	Cluster  joiner.Cluster // for its ID, the names of its members, and its version
	Timeline snapcatalog.Timeline
	Origin   joiner.ID // see Manifest
}

// slowUpload is how long an upload may accept nothing before Destination.BacklogDir is used.
const slowUpload = 3 * time.Second

// Describe begins the manifest of a snapshot.
func (d Destination) Describe(revision int64, at time.Time) Manifest {
	const maxMembers, maxName = 9, 64 // a manifest has a size limit
	var names []string
	for _, member := range d.Cluster.Members[:min(len(d.Cluster.Members), maxMembers)] {
		names = append(names, format.Truncate(cmp.Or(member.Name, member.ID.String()), maxName))
	}
	slices.Sort(names)

	return Manifest{
		Format:   ManifestFormat,
		Cluster:  d.Cluster.ID,
		Origin:   d.Origin,
		Timeline: d.Timeline,
		Members:  names,
		Etcd:     d.Cluster.Version,
		Quorum:   true,
		Revision: revision,
		Time:     at.UTC().Truncate(time.Second),
	}
}

// Write encrypts a snapshot on its way into the store, so that it needs no local disk, and completes its manifest. A
// snapshot that has no name yet gets that of a daily one. Nothing chooses it until Commit.
func (d Destination) Write(ctx context.Context, m *Manifest, plain io.WriterTo, size int64) error {
	packed := snapfile.Pack(plain, d.Recipients)
	defer packed.Close()
	if m.Name == "" {
		m.Name = objectName(m.fileName(true).String(), packed.Digest().HeaderSHA256)
	}

	content := Content{Reader: packed, DatabaseSize: size}
	if d.BacklogDir != "" {
		backlog := snapfile.NewBacklog(packed, slowUpload, d.BacklogDir, size+room.OfRunningMember(size).Database)
		defer backlog.Close()
		content.Reader = backlog
	}

	if err := d.Store.PutSnapshot(ctx, m.Name, content); err != nil {
		return err
	}

	m.Directory, m.Recipients = d.Store.SignedAs(), snapfile.Abbreviate(d.Recipients)
	m.SetDigest(packed.Digest())
	return nil
}

// Commit writes a manifest. It follows its snapshot, so that an interrupted upload is never chosen for a restore.
func (d Destination) Commit(ctx context.Context, m Manifest) error {
	return d.Store.Put(ctx, m.Name+ManifestSuffix, m.Sign(d.Keys))
}

// UploadCopy writes and commits the data of this host's member.
func (d Destination) UploadCopy(ctx context.Context, c Copy) (_ Manifest, err error) {
	if len(d.Recipients) == 0 {
		return Manifest{}, ErrPlain
	}

	plain, err := c.open(ctx)
	if err != nil {
		return Manifest{}, err
	}
	defer plain.close()

	m := c.Manifest
	if err := d.Write(ctx, &m, plain, plain.size); err != nil {
		return Manifest{}, err
	}
	return m, d.Commit(ctx, m)
}

// Upload copies and commits a file that Save has encrypted already.
func (d Destination) Upload(ctx context.Context, s Saved, meter *progress.Meter) (_ Manifest, err error) {
	if !s.Encrypted {
		return Manifest{}, ErrPlain
	}

	f, err := os.Open(s.File)
	if err != nil {
		return Manifest{}, err
	}
	defer f.Close()

	header, err := age.ExtractHeader(io.NewSectionReader(f, 0, s.Size))
	if err != nil {
		return Manifest{}, fmt.Errorf("read the header of %s: %w", s.File, err)
	}

	m := s.Manifest
	m.Directory = d.Store.SignedAs()
	m.HeaderSHA256 = snapfile.Sum(header)
	m.Name = objectName(m.Name, m.HeaderSHA256)

	var hashing sync.WaitGroup
	var hashErr error
	hash := sha256.New()
	hashing.Go(func() { _, hashErr = io.Copy(hash, io.NewSectionReader(f, 0, s.Size)) })

	content := Content{Reader: io.NewSectionReader(f, 0, s.Size), DatabaseSize: s.Size, Sent: new(atomic.Int64)}
	defer meter.Start(progress.Task{What: "uploading the snapshot", Size: s.Size, Done: content.Sent.Load})()
	if err := d.Store.PutSnapshot(ctx, m.Name, content); err != nil {
		return Manifest{}, err // closing the file ends the hashing
	}

	hashing.Wait()
	if hashErr != nil {
		return Manifest{}, hashErr
	}

	m.SHA256 = hex.EncodeToString(hash.Sum(nil))
	return m, d.Commit(ctx, m)
}
