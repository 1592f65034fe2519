package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Bucket is the Store below a prefix in a bucket.
type Bucket struct{ Objects *bucket.Store }

// BucketOfToken returns the snapshots beside a token.
func BucketOfToken(token *bucket.Store) Bucket { return Bucket{token.Sub(buckettoken.SnapshotsDir)} }

// OpenBucket returns the snapshots at a location, which is a token or another prefix, the directory of snapshots below it,
// or one snapshot. Only in the last case does it return a name.
func OpenBucket(at bucket.Location, c bucket.Config) (b Bucket, name string, err error) {
	dir, name := splitLocation(at)
	b.Objects, err = bucket.Open(dir, c)
	return b, name, err
}

// NameInURL returns the name of the snapshot that a URL ends in, or "".
func NameInURL(url string) string {
	at, _ := bucket.Parse(url) // OpenStore reports an invalid one
	_, name := splitLocation(at)
	return name
}

var namesFile = regexp.MustCompile(`\.db(\.(age|gz|zst|zip))*$`)

func splitLocation(at bucket.Location) (dir bucket.Location, name string) {
	switch parent, last := path.Split(at.Prefix); {
	case TimelineOfSlot(last) != "" && path.Base(parent) == RingDir:
		name = path.Join(RingDir, last)
		at.Prefix = strings.TrimSuffix(strings.TrimSuffix(at.Prefix, name), "/")
	case namesFile.MatchString(last):
		at.Prefix = strings.TrimSuffix(parent, "/")
		name = last
	case last != buckettoken.SnapshotsDir:
		at = at.Join(buckettoken.SnapshotsDir)
	}
	return at, name
}

// maxListed is enough for five hosts that each upload a snapshot and its manifest every hour for ten years.
const maxListed = 1_000_000

// List implements Store.
func (b Bucket) List(ctx context.Context) (files []File, err error) {
	objects, err := b.Objects.List(ctx, maxListed)
	if err != nil {
		return nil, exit.NotNow(err)
	}

	if len(objects) == maxListed {
		return nil, exit.Refused(fmt.Errorf("%s has too many objects to find the latest snapshot: name one", b.SignedAs()))
	}

	for _, o := range objects {
		if !strings.Contains(strings.TrimPrefix(o.Name, RingDir+"/"), "/") {
			files = append(files, File{Name: o.Name, Size: o.Size, Modified: o.Modified})
		}
	}

	return files, nil
}

// ListRings implements Store.
func (b Bucket) ListRings(ctx context.Context) ([]File, error) {
	return b.listRingsAfter(ctx, "", maxListed)
}

// ListSegment implements Store.
func (b Bucket) ListSegment(ctx context.Context, name string) ([]File, error) {
	return b.listRingsAfter(ctx, path.Base(name[:len(name)-1]), 2)
}

func (b Bucket) listRingsAfter(ctx context.Context, after string, limit int) (files []File, err error) {
	objects, err := b.Objects.Sub(RingDir).ListAfter(ctx, after, limit)
	for _, o := range objects {
		files = append(files, File{path.Join(RingDir, o.Name), o.Size, string(o.Version), o.Modified})
	}
	return files, err
}

// Open implements Store.
func (b Bucket) Open(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	object, err := b.Objects.Download(ctx, name)
	switch {
	case errors.Is(err, bucket.ErrAbsent):
		return nil, 0, fs.ErrNotExist
	case err != nil:
		return nil, 0, err
	}
	return object, object.Size, nil
}

// Put implements Store. A segment may be too large for the time limit of a small request.
func (b Bucket) Put(ctx context.Context, name string, content []byte) error {
	if TimelineOfSegment(name) != "" && len(content) > 0 {
		return b.PutSnapshot(ctx, name, Content{Reader: io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content)))})
	}
	return b.Objects.Put(ctx, name, content)
}

// Delete implements Store.
func (b Bucket) Delete(ctx context.Context, name string) error { return b.Objects.Delete(ctx, name) }

// Location implements Store.
func (b Bucket) Location(name string) string { return b.Objects.Location().Join(name).String() }

// NeedsSignature implements Store.
func (Bucket) NeedsSignature() bool { return true }

// SignedAs implements Store.
func (b Bucket) SignedAs() string { return b.Objects.Location().Path() }

// listSince lists the files that have a manifest. Names sort by time, so the store can skip the older ones.
func (b Bucket) listSince(ctx context.Context, since time.Time) (files []File, err error) {
	objects, err := b.Objects.ListAfter(ctx, "etcd-"+since.UTC().Format("20060102T15"), maxListed)
	exists := map[string]bool{}
	for _, o := range objects {
		exists[o.Name] = true
	}
	for _, o := range objects {
		if exists[o.Name+ManifestSuffix] {
			files = append(files, File{Name: o.Name, Size: o.Size})
		}
	}
	return files, err
}

// GetVersioned implements Store.
func (b Bucket) GetVersioned(ctx context.Context, name string) (bucket.Object, error) {
	return b.Objects.Get(ctx, name, maxVersionedSize)
}

// PutVersioned implements Store.
func (b Bucket) PutVersioned(ctx context.Context, name string, content []byte, old bucket.Version) (bucket.Version, error) {
	return b.Objects.Replace(ctx, name, content, old)
}

// PutSnapshot sends a file in large parts, which need no memory, and any other content as a stream.
func (b Bucket) PutSnapshot(ctx context.Context, name string, c Content) error {
	sent := cmp.Or(c.Sent, new(atomic.Int64))
	if file, isFile := c.Reader.(*io.SectionReader); isFile {
		return b.Objects.Upload(ctx, name, file, sent)
	}
	return b.Objects.UploadStream(ctx, name, c, c.DatabaseSize, sent)
}

// Size implements Store.
func (b Bucket) Size(ctx context.Context, name string) (int64, error) {
	return b.Objects.Size(ctx, name)
}

// Discard overwrites the object, because hosts may lack the right to delete.
func (b Bucket) Discard(ctx context.Context, name string) error { return b.Put(ctx, name, nil) }

// FreeSpace implements Store.
func (Bucket) FreeSpace() int64 { return math.MaxInt64 }
