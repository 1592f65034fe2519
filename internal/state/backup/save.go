package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"filippo.io/age"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// snapshotSender is the part of etcdapi.API that Save needs.
type snapshotSender interface {
	Snapshot(ctx context.Context, cluster joiner.ID, from []joiner.ID) (*etcdapi.Stream, error)
}

// Saved is a snapshot that Save has written.
type Saved struct {
	snapfile.Snapshot
	Manifest Manifest
}

// AsSaved returns what Save has returned for a snapshot in a directory, as far as an upload needs that.
func (s Stored) AsSaved() Saved {
	name, _ := snapfile.ParseName(s.Name) // the listing has only such names
	return Saved{snapfile.Describe(s.Location(), s.Name, datadir.Snapshot{Revision: s.Revision, Size: s.Size}, name.Encrypted), s.Manifest}
}

// saving is one call of Save.
type saving struct {
	Saver
	api      snapshotSender
	status   joiner.Status
	to       []age.Recipient
	dir      *snapdir.Dir
	before   Listing              // of dir
	timeline snapcatalog.Timeline // zero if it has to be read from the snapshot

	lastWrite time.Time // see Member
}

var (
	// errDamaged means that a snapshot failed its check. The member that sent it may have a bad disk.
	errDamaged = errors.New("the snapshot was not saved, because it is damaged")
	// ErrWentBack means that the timeline is broken.
	ErrWentBack = errors.New("the revision of the cluster is lower than that of an earlier snapshot, so its data was set back")
)

// Save saves a snapshot of a cluster, and deletes old ones.
func (s Saver) Save(ctx context.Context, api snapshotSender, status joiner.Status, log *logrus.Logger) (_ Saved, err error) {
	if status.Cluster.API == "v2" {
		return Saved{}, exit.Refused(errors.New("etcd 2.3 cannot send snapshots: use etcdctl backup"))
	}
	run, err := s.beginOnceFree(ctx, status)
	if err != nil {
		return Saved{}, err
	}
	defer run.dir.Close()
	run.api = api
	run.ensureTimeline(ctx, "")
	return run.fromAnyMember(ctx, log)
}

// SaveCopy is like Save, for the data of this host's member.
func (s Saver) SaveCopy(ctx context.Context, c Copy) (_ Saved, err error) {
	c.status.Quorum = c.Manifest.Quorum
	run, err := s.begin(ctx, c.status)
	if err != nil {
		return Saved{}, err
	}
	defer run.dir.Close()
	run.lastWrite = c.lastWrite
	plain, err := c.open(ctx)
	if err != nil {
		return Saved{}, exit.NotNow(err)
	}
	defer plain.close()
	return run.write(ctx, plain)
}

// busyTimeout lets a command wait for the snapshot that a timer has just begun.
const busyTimeout = 30 * time.Second

// beginOnceFree is like begin, but waits if another process is writing to the directory.
func (s Saver) beginOnceFree(ctx context.Context, status joiner.Status) (*saving, error) {
	for start := time.Now(); ; sleep.For(ctx, 200*time.Millisecond) {
		run, err := s.begin(ctx, status)
		mayWait := ctx.Err() == nil && time.Since(start) < busyTimeout
		if !errors.Is(err, snapdir.ErrBusy) || !mayWait {
			return run, err
		}
	}
}

// begin opens the directory, which the caller must close.
func (s Saver) begin(ctx context.Context, status joiner.Status) (run *saving, err error) {
	run = &saving{Saver: s, status: status}
	if run.to, err = s.recipients(status.Cluster.ID); err != nil {
		return nil, err
	}
	if run.dir, err = snapdir.Open(s.Dir); err != nil {
		return nil, errNotSaved(err)
	}
	if run.before, err = CatalogOf(Directory(s.Dir), nil).ListReadable(ctx); err != nil {
		run.dir.Close()
		return nil, errNotSaved(err)
	}
	return run, nil
}

// ensureTimeline ignores a failure, because a cluster that accepts no writes needs its snapshot all the more.
func (s *saving) ensureTimeline(ctx context.Context, broken snapcatalog.TimelineID) {
	if s.Keys != nil && len(s.status.Alarms()) == 0 {
		s.timeline, _ = EnsureTimeline(ctx, s.Keys, s.status.Cluster.ID, broken)
	}
}

// fromAnyMember tries the next member if one sends a damaged snapshot.
func (s *saving) fromAnyMember(ctx context.Context, log *logrus.Logger) (Saved, error) {
	for from := s.status.SnapshotSources(); ; {
		saved, by, err := s.fromFirstMember(ctx, from)
		if errors.Is(err, ErrWentBack) {
			log.Warnf("%v: starting a new timeline", err)
			s.ensureTimeline(ctx, s.timeline.ID)
			continue
		}
		from = slices.DeleteFunc(from, func(m joiner.ID) bool { return m == by })
		if !errors.Is(err, errDamaged) || len(from) == 0 {
			return saved, err
		}
		log.Warnf("%v: trying another member", err)
	}
}

// fromFirstMember saves the snapshot of the first member that sends one, and returns that member.
func (s *saving) fromFirstMember(ctx context.Context, from []joiner.ID) (saved Saved, by joiner.ID, err error) {
	stream, err := s.api.Snapshot(ctx, s.status.Cluster.ID, from)
	if err != nil {
		return saved, 0, exit.NotNow(err)
	}
	defer stream.Close()
	saved, err = s.write(ctx, contentOf(stream))
	return saved, stream.Member, err
}

// write writes a snapshot to the directory, and checks the file.
func (s *saving) write(ctx context.Context, plain content) (_ Saved, err error) {
	if s.maxSize > 0 && plain.size > s.maxSize {
		return Saved{}, fmt.Errorf("the size of the database is %s, "+
			"which is above the limit of %s for a snapshot before a removal", format.Bytes(plain.size), format.Bytes(s.maxSize))
	}

	f, err := s.dir.Create(plain.size, s.roomForEtcd(plain.size, s.status))
	if err != nil {
		return Saved{}, errNotSaved(err)
	}
	defer f.Drop()

	key, err := snapfile.Write(plain, plain.size, TimeoutWriter{f, writeTimeout, plain.close}, s.to, s.Meter)
	if err != nil {
		if exit.Temporary(err) {
			return Saved{}, errNotSaved(err)
		}
		return Saved{}, exit.NotNow(err)
	}

	written, err := snapfile.CheckWritten(f.File, key, s.Meter)
	if err != nil {
		return Saved{}, exit.NotNow(fmt.Errorf("%w: member %s at %s: %w", errDamaged, plain.member, plain.from, err))
	}

	return s.keep(ctx, f, written, plain.member)
}

// keep gives a checked snapshot its manifest and its final name, and only then deletes older ones.
func (s *saving) keep(ctx context.Context, f *snapdir.File, written snapfile.Written, by joiner.ID) (saved Saved, err error) {
	dir := Directory(s.Dir)
	m := Member{ID: by, Status: s.status, Timeline: s.timeline, LastWrite: s.lastWrite}.manifest(written)
	name := m.fileName(len(s.to) > 0)
	m.Name, m.Recipients = name.String(), snapfile.Abbreviate(s.to)
	m.Kind, m.SavedBy = s.kindOf(m.Name), s.status.Self
	entry := Stored{Manifest: m, Store: dir}.Entry()
	if snapcatalog.WentBack(entry, s.before.ForRules().Entries) {
		if s.timeline.ID != "" {
			return saved, ErrWentBack
		}
		m.Timeline, entry.Timeline = snapcatalog.Timeline{}, snapcatalog.Timeline{Cluster: m.Cluster} // no new one can be started
	}

	if err := dir.Put(ctx, hiddenManifest(m.Name), m.Sign(nil)); err != nil {
		return saved, errNotSaved(err)
	}

	path, err := f.Keep(name)
	if err != nil {
		return saved, errNotSaved(err)
	}

	saved = Saved{snapfile.Describe(path, m.Name, written.Snapshot, name.Encrypted), m}
	entry.Kind = s.kind
	retention := snapcatalog.Retention{Saved: entry, Keep: s.Keep, IsRegular: s.isRegular, MemberSince: s.memberSince()}
	retention.Members = s.status.Cluster.Members
	if saved.Deleted, err = prune(ctx, dir, s.before, retention); err != nil {
		return saved, exit.WriteFailed(fmt.Errorf("%s was saved, but older snapshots could not be deleted: %w", path, err))
	}

	return saved, nil
}

// kindOf returns the kind for a new file. If that replaces a daily snapshot of the same second and revision, it stays
// one.
func (s *saving) kindOf(name string) snapcatalog.Kind {
	isDaily := func(old Stored) bool { return old.Name == name && old.Kind == snapcatalog.Daily }
	if slices.ContainsFunc(s.before.Snapshots, isDaily) {
		return snapcatalog.Daily
	}
	return s.kind
}

func (m Manifest) fileName(encrypted bool) snapdir.Name {
	return snapdir.Name{At: m.Time, Cluster: m.Cluster, Revision: m.Revision, Encrypted: encrypted}
}

// memberSince returns the value of snapcatalog.Retention.MemberSince. The directory changes only when it is filled.
func (s *saving) memberSince() time.Time {
	member, err := os.Stat(filepath.Join(s.DataDir, "member"))
	if err != nil || s.status.Data != joiner.OwnMember {
		return time.Time{}
	}
	return member.ModTime().Truncate(time.Second)
}

// writeTimeout is how long one write to the file may take.
const writeTimeout = 2 * time.Minute

// TimeoutWriter calls GiveUp if a write takes longer than Limit. While a member sends a snapshot, it cannot reuse
// pages of its database, and a defragmentation would block all its clients. A local disk that hangs must therefore not
// keep the request open.
type TimeoutWriter struct {
	io.Writer
	Limit  time.Duration
	GiveUp func()
}

func (w TimeoutWriter) Write(b []byte) (int, error) {
	late := time.AfterFunc(w.Limit, w.GiveUp)
	n, err := w.Writer.Write(b)
	if inTime := late.Stop(); err == nil && !inTime {
		err = fmt.Errorf("a write of the snapshot took longer than %s", w.Limit)
	}
	return n, err
}

// errNotSaved adds an exit code to an error that kept a snapshot from being saved.
func errNotSaved(err error) *exit.Error {
	if errors.Is(err, snapdir.ErrBusy) {
		return exit.NotNow(err)
	}
	return exit.WriteFailed(fmt.Errorf("the snapshot was not saved: %w", err))
}
