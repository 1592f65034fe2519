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
	"sync"
	"sync/atomic"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// ErrPlain means that a snapshot for a bucket has no recipient.
var ErrPlain = errors.New("only an encrypted snapshot is uploaded")

// Upload copies a snapshot that Save has returned into the bucket. The manifest follows last, so that an interrupted
// upload is never chosen for a restore.
func (b Bucket) Upload(ctx context.Context, s Saved, keys signed.Keys, meter *progress.Meter) (none Manifest, err error) {
	if !s.Encrypted {
		return none, ErrPlain
	}

	f, err := os.Open(s.File)
	if err != nil {
		return none, err
	}
	defer f.Close()

	content := io.NewSectionReader(f, 0, s.Size)
	header, err := age.ExtractHeader(io.NewSectionReader(f, 0, s.Size))
	if err != nil {
		return none, fmt.Errorf("read the header of %s: %w", s.File, err)
	}

	m := s.Manifest
	m.Directory = b.SignedAs()
	m.HeaderSHA256 = snapfile.Sum(header)
	m.Name = objectName(m.Name, m.HeaderSHA256)

	var sent atomic.Int64
	defer meter.Start(progress.Task{What: "uploading the snapshot", Size: s.Size, Done: sent.Load})()
	var hashing sync.WaitGroup
	var hashErr error
	hash := sha256.New()
	hashing.Go(func() { _, hashErr = io.Copy(hash, io.NewSectionReader(f, 0, s.Size)) })
	if err := b.Objects.Upload(ctx, m.Name, content, &sent); err != nil {
		return none, err // closing the file ends the hashing
	}

	hashing.Wait()
	if hashErr != nil {
		return none, hashErr
	}

	m.SHA256 = hex.EncodeToString(hash.Sum(nil))
	return m, b.Put(ctx, m.Name+ManifestSuffix, m.Sign(keys))
}

// UploadCopy is like Upload, but encrypts the data on its way, so that it needs no local disk.
func (b Bucket) UploadCopy(ctx context.Context, c Copy, recipients snapfile.Recipients, keys signed.Keys) (none Manifest, err error) {
	to, err := recipients.Read()
	if err != nil || len(to) == 0 {
		return none, cmp.Or(err, ErrPlain)
	}

	plain, err := c.open(ctx)
	if err != nil {
		return none, err
	}
	defer plain.close()

	packed := snapfile.Pack(plain, to)
	defer packed.Close()
	m := c.Manifest
	m.Directory, m.Name = b.SignedAs(), objectName(m.fileName(true).String(), packed.Digest().HeaderSHA256)
	if err := b.Objects.UploadStream(ctx, m.Name, packed, plain.size, new(atomic.Int64)); err != nil {
		return none, err
	}

	m.SetDigest(packed.Digest())
	return m, b.Put(ctx, m.Name+ManifestSuffix, m.Sign(keys))
}
