package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Member is the member of this host, as a source of snapshots that needs neither a quorum nor room on a disk.
type Member struct {
	DataDir  string
	ID       joiner.ID
	Status   joiner.Status        // without a quorum, it needs only the ID of the cluster
	Origin   joiner.ID            // see Manifest
	Timeline snapcatalog.Timeline // zero if it has to be read from the database
	// HasDiverged means that a quorum has contradicted its keys. A restore then prefers any other member's copy.
	HasDiverged bool
	// LastWrite dates the snapshots of data that etcd no longer uses. If it is zero, they get the current time.
	LastWrite time.Time
}

// Copy is the data of a Member, which can be read as a snapshot any number of times.
type Copy struct {
	Manifest  Manifest // an upload sets the name, the size and the digests
	status    joiner.Status
	lastWrite time.Time // see Member
	open      func(context.Context) (content, error)
}

// content is a plain snapshot that is being read.
type content struct {
	io.WriterTo
	size   int64
	member joiner.ID
	from   string // a URL or a path
	close  func()
}

func contentOf(s *etcdapi.Stream) content { return content{s, s.Size, s.Member, s.From, s.Close} }

// Running returns the data that the member's etcd sends. A stream cannot be checked or searched, so the manifest describes
// the database as it is now. Its revision may thus be lower than that of the content, but it is never higher, and a
// restore never prefers this copy to a later one.
func (m Member) Running(send func(context.Context) (*etcdapi.Stream, error)) (c Copy, err error) {
	c.status = m.Status
	c.open = func(ctx context.Context) (content, error) {
		stream, err := send(ctx)
		if err != nil {
			return content{}, err
		}
		return contentOf(stream), nil
	}

	revision, err := BetweenCommits(m.DataDir, readRevision)
	if err != nil {
		return c, err
	}

	found := datadir.Snapshot{Revision: revision, Members: m.Status.Cluster.Members, Version: m.Status.Cluster.Version}
	err = m.withDatabase(func(db *os.File, size int64) error {
		c.Manifest = m.manifest(snapfile.Written{Snapshot: found, Plain: io.NewSectionReader(db, 0, size)})
		return nil
	})

	return c, err
}

func readRevision(dataDir string) (int64, error) {
	if revision := datadir.Revision(dataDir); revision > 0 {
		return revision, nil
	}
	return 0, errDamaged
}

// WhileStopped checks the member's database, and passes it to the function use. It returns datadir.ErrRunning if etcd has
// not closed the database yet. An etcd that starts meanwhile waits for the file's lock.
func (m Member) WhileStopped(use func(Copy) error) error {
	return m.withDatabase(func(db *os.File, _ int64) error {
		if err := syscall.Flock(int(db.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); err != nil {
			return fmt.Errorf("lock %s: %w: %w", db.Name(), err, datadir.ErrRunning)
		}
		checked, err := asSnapshot(db)
		if err != nil {
			return fmt.Errorf("%w: %s: %w", errDamaged, db.Name(), err)
		}
		open := func(context.Context) (content, error) {
			return content{wholeSection{checked.Plain}, checked.Size, m.ID, db.Name(), func() {}}, nil
		}
		return use(Copy{Manifest: m.manifest(checked), status: m.Status, lastWrite: m.LastWrite, open: open})
	})
}

// History is like ReadHistory, for a member whose etcd is stopped.
func (m Member) History() (h snapcatalog.BackupHistory, err error) {
	err = m.withDatabase(func(db *os.File, size int64) error {
		found, err := keyspace.Read(db, size, func(key []byte) bool { return string(key) == HistoryKey })
		h = parseHistory(found[HistoryKey].GetValue())
		return err
	})
	return h, err
}

func (m Member) withDatabase(use func(db *os.File, size int64) error) error {
	exists, err := datadir.WithDatabase(m.DataDir, use)
	if err == nil && !exists {
		return fmt.Errorf("the data directory %q has no database", m.DataDir)
	}
	return err
}

// manifest describes a snapshot that the member has made just now. The caller names it.
func (m Member) manifest(of snapfile.Written) Manifest {
	cluster := joiner.Cluster{ID: m.Status.Cluster.ID, Members: m.withNames(of.Members), Version: of.Version}
	to := Destination{Cluster: cluster, Timeline: m.Timeline, Origin: m.Origin}
	described := to.Describe(of.Revision, cmp.Or(m.LastWrite, time.Now()))
	described.Size = of.Size
	described.Quorum = m.Status.Quorum
	described.Corrupt = m.HasDiverged || keyspace.IsMarkedCorrupt(of.Plain, of.Plain.Size(), uint64(m.ID))
	described.Oldest = keyspace.Oldest(of.Plain, of.Plain.Size())
	described.HasAuth = keyspace.HasAuth(of.Plain, of.Plain.Size())
	described.AuthRevision = keyspace.AuthRevision(of.Plain, of.Plain.Size())

	if m.Timeline.ID == "" {
		if t := TimelineIn(of.Plain, of.Plain.Size(), described.Cluster); t.ID != "" {
			described.Timeline = t
		}
	}

	return described
}

// withNames fills in the names that a database lacks. etcd 3.4, for example, does not store that of a member that has joined.
func (m Member) withNames(stored []joiner.Member) []joiner.Member {
	names := map[joiner.ID]string{}
	for _, running := range m.Status.Cluster.Members {
		names[running.ID] = running.Name
	}

	named := slices.Clone(stored)
	for i, member := range named {
		named[i].Name = cmp.Or(member.Name, names[member.ID])
	}
	return named
}

// asSnapshot checks a database, and presents it as etcd would send it: the pages in use, followed by their SHA-256.
func asSnapshot(db *os.File) (w snapfile.Written, err error) {
	info, err := db.Stat()
	if err != nil {
		return w, err
	}

	file, err := bolt.Open(db, info.Size())
	if err != nil {
		return w, err
	}

	pages := io.NewSectionReader(db, 0, file.Used())
	hash := sha256.New()
	if _, err := io.Copy(hash, pages); err != nil {
		return w, err
	}

	w.Plain = io.NewSectionReader(hashedPages{pages, hash.Sum(nil)}, 0, pages.Size()+sha256.Size)
	w.Snapshot, err = datadir.ReadSnapshotAt(w.Plain, w.Plain.Size())
	return w, err
}

// hashedPages reads as the pages followed by the hash.
type hashedPages struct {
	pages *io.SectionReader
	hash  []byte
}

func (h hashedPages) ReadAt(b []byte, offset int64) (int, error) {
	n, err := h.pages.ReadAt(b, offset)
	if !errors.Is(err, io.EOF) {
		return n, err
	}
	more, err := bytes.NewReader(h.hash).ReadAt(b[n:], offset+int64(n)-h.pages.Size())
	return n + more, err
}

// wholeSection writes a section from its start. Several may share one section.
type wholeSection struct{ section *io.SectionReader }

func (s wholeSection) WriteTo(w io.Writer) (int64, error) {
	return io.Copy(w, io.NewSectionReader(s.section, 0, s.section.Size()))
}

// BetweenCommits reads the database of a running etcd. It reads again after a commit, which frees pages for reuse.
func BetweenCommits[T any](dataDir string, read func(dataDir string) (T, error)) (zero T, err error) {
	for range 100 {
		before := datadir.Transaction(dataDir)
		value, err := read(dataDir)
		isSameCommit := before != 0 && datadir.Transaction(dataDir) == before // 0 means that it cannot be read
		if err == nil && isSameCommit {
			return value, nil
		}
	}
	return zero, fmt.Errorf("cannot read the database in %q", dataDir)
}

// LiveView returns the view of a database that a running etcd may be changing.
func LiveView(ctx context.Context, dataDir string) changes.View {
	return func(read func(*io.SectionReader) error) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		_, err := BetweenCommits(dataDir, func(dataDir string) (exists bool, err error) {
			return datadir.WithDatabase(dataDir, func(db *os.File, size int64) error { return read(io.NewSectionReader(db, 0, size)) })
		})
		return err
	}
}

// ReadOldest returns the lowest revision that compaction has left in a data directory.
func ReadOldest(dataDir string) (oldest int64, err error) {
	err = Member{DataDir: dataDir}.withDatabase(func(db *os.File, size int64) error {
		if oldest = keyspace.Oldest(db, size); oldest == 0 {
			return errDamaged
		}
		return nil
	})
	return oldest, err
}
