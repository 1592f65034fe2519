package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Store is a place where snapshots and their manifests are kept: a Directory or a Bucket.
type Store interface {
	// List returns the files, including those of the rings.
	List(ctx context.Context) ([]File, error)
	// Open returns an error that matches fs.ErrNotExist if there is no such file.
	Open(ctx context.Context, name string) (body io.ReadCloser, size int64, err error)
	// Put writes a small file atomically.
	Put(ctx context.Context, name string, content []byte) error
	// Delete succeeds if there is no such file.
	Delete(ctx context.Context, name string) error
	// Location returns the path or the URL of a file, or of the store if name is "".
	Location(name string) string
	// NeedsSignature is false if only trusted users can write to the store.
	NeedsSignature() bool
	// SignedAs returns the place that signed records in the store must name.
	SignedAs() string

	// listSince returns at least the complete daily snapshots since a time.
	listSince(ctx context.Context, since time.Time) ([]File, error)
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
}

// IsSnapshot reports whether the file is a daily or a frequent snapshot, according to its name.
func (f File) IsSnapshot() bool {
	_, isDaily := snapfile.ParseName(f.Name)
	return isDaily || (TimelineOfSlot(f.Name) != "" && f.Size > 0)
}

// Directory is the Store at a path.
type Directory string

// List ignores all but regular files.
func (d Directory) List(context.Context) ([]File, error) {
	files, err := d.filesBelow("")
	if errors.Is(err, fs.ErrNotExist) && d == DefaultDir {
		err = fmt.Errorf("%w: this host has saved no snapshot yet; to read other snapshots, pass their directory or s3:// URL", err)
	}
	if err != nil {
		return nil, err
	}
	ofRings, err := d.filesBelow(RingDir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return files, nil
	}
	return append(files, ofRings...), err
}

func (d Directory) filesBelow(dir string) (files []File, err error) {
	entries, err := os.ReadDir(d.Location(dir))
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			files = append(files, File{path.Join(dir, e.Name()), info.Size()})
		}
	}
	return files, err
}

// Open implements Store.
func (d Directory) Open(_ context.Context, name string) (io.ReadCloser, int64, error) {
	f, err := os.OpenFile(d.Location(name), os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, info.Size(), nil
}

// Put implements Store.
func (d Directory) Put(_ context.Context, name string, content []byte) error {
	_, err := atomicfile.Write(d.Location(name), content, 0o600)
	return err
}

// Delete implements Store.
func (d Directory) Delete(_ context.Context, name string) error {
	return atomicfile.Remove(d.Location(name))
}

// Location implements Store.
func (d Directory) Location(name string) string { return filepath.Join(string(d), name) }

// NeedsSignature implements Store.
func (Directory) NeedsSignature() bool { return false }

// SignedAs implements Store.
func (Directory) SignedAs() string { return "" }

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
			files = append(files, File{o.Name, o.Size})
		}
	}

	return files, nil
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

// Put implements Store.
func (b Bucket) Put(ctx context.Context, name string, content []byte) error {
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
