package backup

import (
	"context"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// Store is a place where snapshots and their manifests are kept: a Directory or a Bucket.
type Store interface {
	// List returns the files, including those of the rings.
	List(ctx context.Context) ([]File, error)
	// ListRings returns only the files of the rings, with their stamps.
	ListRings(ctx context.Context) ([]File, error)
	// ListSegment is like ListRings, but may omit all files except a segment and its manifest.
	ListSegment(ctx context.Context, name string) ([]File, error)
	// Open returns an error that matches fs.ErrNotExist if there is no such file.
	Open(ctx context.Context, name string) (body io.ReadCloser, size int64, err error)
	// Size returns 0 if there is no such file.
	Size(ctx context.Context, name string) (int64, error)

	// Put writes a small file atomically, and PutSnapshot a large one.
	Put(ctx context.Context, name string, content []byte) error
	PutSnapshot(ctx context.Context, name string, c Content) error
	// GetVersioned reads a file of a ring that PutVersioned writes. It returns the zero value if there is no such file.
	GetVersioned(ctx context.Context, name string) (bucket.Object, error)
	// PutVersioned returns bucket.ErrConflict unless the file has the version old.
	PutVersioned(ctx context.Context, name string, content []byte, old bucket.Version) (bucket.Version, error)

	// Delete succeeds if there is no such file.
	Delete(ctx context.Context, name string) error
	// Discard frees the space of a file, even without the right to delete. In a directory, it deletes the file and its
	// manifest. In a bucket, it empties the object, and the manifest stays.
	Discard(ctx context.Context, name string) error
	// FreeSpace returns math.MaxInt64 if there is no known limit.
	FreeSpace() int64

	// Location returns the path or the URL of a file, or of the store if name is "".
	Location(name string) string
	// NeedsSignature is false if only trusted users can write to the store.
	NeedsSignature() bool
	// SignedAs returns the place that signed records in the store must name.
	SignedAs() string

	// listSince returns at least the complete daily snapshots since a time.
	listSince(ctx context.Context, since time.Time) ([]File, error)
}

// maxVersionedSize limits what GetVersioned reads.
const maxVersionedSize = 1 << 20

// Content is a snapshot in the form in which it is stored.
type Content struct {
	io.Reader
	DatabaseSize int64
	Sent         *atomic.Int64 // counts the bytes that have left for a bucket; may be nil
}

// OpenStore returns the Store at the path of a directory, or at a URL as for OpenBucket.
func OpenStore(at string, c bucket.Config) (Store, error) {
	if !bucket.IsURL(at) {
		return Directory(at), nil
	}
	location, err := bucket.Parse(at)
	if err != nil {
		return nil, err
	}
	b, _, err := OpenBucket(location, c)
	return b, err
}

// File is a file in a Store.
type File struct {
	Name string
	Size int64
	// Stamp changes whenever the file is written.
	Stamp string
	// Modified is by the clock of the store, and zero if it is unknown. A copy of the file may have a later one.
	Modified time.Time
}

// IsSnapshot reports whether the file is a daily or a frequent snapshot, according to its name.
func (f File) IsSnapshot() bool {
	_, isDaily := snapfile.ParseName(f.Name)
	return isDaily || (TimelineOfSlot(f.Name) != "" && f.Size > 0)
}

// readRecord reads a manifest or a fork. Anyone may have written the file, so it reads no more than such a record can have.
func readRecord(ctx context.Context, s Store, name string) ([]byte, error) {
	return ReadLimited(ctx, s, name, 16<<10)
}

// ReadLimited reads at most maxSize bytes of a file.
func ReadLimited(ctx context.Context, s Store, name string, maxSize int64) ([]byte, error) {
	body, _, err := s.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, maxSize))
}

// CheckReadable reads the first byte of a file.
func CheckReadable(ctx context.Context, s Store, name string) error {
	if b, isBucket := s.(Bucket); isBucket && b.readFirstByte(ctx, name) == nil {
		return nil
	}

	_, err := ReadLimited(ctx, s, name, 1) // a gateway may reject only the request for a range
	return err
}

func (b Bucket) readFirstByte(ctx context.Context, name string) error {
	body, err := b.Objects.DownloadFirstByte(ctx, name) // otherwise the store would send, and bill, much more
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.ReadAll(io.LimitReader(body, 1))
	return err
}

// SourceOf returns a snapshot of a store, for which the caller sets the other fields. A download must match digest, unless
// that is nil.
func SourceOf(s Store, name string, digest *snapfile.Digest) snapfile.Source {
	source := snapfile.Source{Path: s.Location(name)}
	if _, isLocal := s.(Directory); !isLocal { // a local file is read in place
		open := func(ctx context.Context) (io.ReadCloser, int64, error) { return s.Open(ctx, name) }
		source.Object = &snapfile.Object{Name: name, Open: open, Digest: digest}
	}
	return source
}

// DirectoryOf returns the path of the store that a snapshot's file is in.
func DirectoryOf(file string) string {
	dir := filepath.Dir(file)
	absolute, _ := filepath.Abs(dir) // without a working directory, the file cannot be read either
	if TimelineOfSlot(filepath.Base(file)) != "" && filepath.Base(absolute) == RingDir {
		return filepath.Join(dir, "..")
	}
	return dir
}

// NameInStore returns the name by which a Store knows a snapshot, or "" if the text is a path or no snapshot's name.
func NameInStore(text string) string {
	if TimelineOfSlot(text) != "" {
		return filepath.Join(RingDir, filepath.Base(text))
	}
	if _, isSnapshot := snapfile.ParseName(text); isSnapshot && !strings.Contains(text, "/") {
		return text
	}
	return ""
}

// RingDir has the frequent snapshots of all timelines, below the daily ones. Package frequent writes them.
var RingDir = records.Ring.Name

var slotName = regexp.MustCompile(`^(?:` + RingDir + `/)?([0-9a-f]{16})-\d{4}\.db\.zst(?:\.age)?$`)

// TimelineOfSlot returns "" if the name is not that of a frequent snapshot.
func TimelineOfSlot(name string) snapcatalog.TimelineID {
	if match := slotName.FindStringSubmatch(name); match != nil {
		return snapcatalog.TimelineID(match[1])
	}
	return ""
}
