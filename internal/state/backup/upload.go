package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/joiner"
)

// Upload copies a snapshot that Save has returned into the bucket. The manifest follows last, so that an interrupted
// upload is never chosen for a restore.
func (r Remote) Upload(ctx context.Context, s snapfile.Snapshot, origin joiner.ID, meter *progress.Meter) (none Manifest, err error) {
	if !s.Encrypted || s.Time == nil {
		return none, errors.New("only an encrypted snapshot with its original name is uploaded")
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
	m := Manifest{
		Format: manifestFormat, Directory: r.Store.Location().Path(), Size: s.Size, HeaderSHA256: snapfile.Sum(header),
		Cluster: *s.Cluster, Origin: origin, Revision: s.Revision, Time: *s.Time, Etcd: s.Etcd, Quorum: !s.WithoutQuorum,
	}
	m.Name = objectName(filepath.Base(s.File), m.HeaderSHA256)

	var sent atomic.Int64
	defer meter.Start(progress.Task{What: "uploading the snapshot", Size: s.Size, Done: sent.Load})()
	var hashing sync.WaitGroup
	var hashErr error
	hash := sha256.New()
	hashing.Go(func() { _, hashErr = io.Copy(hash, io.NewSectionReader(f, 0, s.Size)) })
	if err := r.Store.Upload(ctx, m.Name, content, &sent); err != nil {
		return none, err // closing the file ends the hashing
	}
	hashing.Wait()
	if hashErr != nil {
		return none, hashErr
	}
	m.SHA256 = hex.EncodeToString(hash.Sum(nil))
	return m, r.Store.Put(ctx, m.Name+manifestSuffix, m.Sign(r.Keys))
}
