// Package backup saves snapshots of a cluster in a directory, uploads them to a bucket, and finds them again.
//
// Package snapfile has the format of a single snapshot, and package snapshot names and writes the files in a directory.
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

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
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

// saving is one call of Save.
type saving struct {
	Saver
	api      snapshotSender
	status   joiner.Status
	to       []age.Recipient
	dir      *snapshot.Dir
	before   Listing          // of dir
	timeline catalog.Timeline // zero if it has to be read from the snapshot
}

var (
	// errDamaged means that a snapshot failed its check. The member that sent it may have a bad disk.
	errDamaged  = errors.New("the snapshot was not saved, because it is damaged")
	errWentBack = errors.New("the revision of the cluster is lower than that of an earlier snapshot, so its data was set back")
)

// Save saves a snapshot of a cluster, and deletes old ones.
func (s Saver) Save(ctx context.Context, api snapshotSender, status joiner.Status, log *logrus.Logger) (none Saved, err error) {
	if status.Cluster.API == "v2" {
		return none, exit.Refused(errors.New("etcd 2.3 cannot send snapshots: use etcdctl backup"))
	}
	run := &saving{Saver: s, api: api, status: status}
	if run.to, err = s.recipients(status.Cluster.ID); err != nil {
		return none, err
	}
	if run.dir, err = snapshot.Open(s.Dir); err != nil {
		return none, errNotSaved(err)
	}
	defer run.dir.Close()
	if run.before, err = (Catalog{Stores: []Store{Directory(s.Dir)}}).List(ctx); err != nil {
		return none, errNotSaved(err)
	}
	run.ensureTimeline(ctx, "")
	return run.fromAnyMember(ctx, log)
}

// ensureTimeline ignores a failure, because a cluster that accepts no writes needs its snapshot all the more.
func (s *saving) ensureTimeline(ctx context.Context, broken catalog.TimelineID) {
	if s.Keys != nil && len(s.status.Alarms()) == 0 {
		s.timeline, _ = EnsureTimeline(ctx, s.Keys, s.status.Cluster.ID, broken)
	}
}

// fromAnyMember tries the next member if one sends a damaged snapshot.
func (s *saving) fromAnyMember(ctx context.Context, log *logrus.Logger) (Saved, error) {
	for from := s.status.SnapshotSources(); ; {
		saved, by, err := s.fromFirstMember(ctx, from)
		if errors.Is(err, errWentBack) {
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
	if s.maxSize > 0 && stream.Size > s.maxSize {
		return saved, stream.Member, fmt.Errorf("the size of the database is %s, "+
			"which is above the limit of %s for a snapshot before a removal", format.Bytes(stream.Size), format.Bytes(s.maxSize))
	}
	f, err := s.dir.Create(stream.Size, s.roomForEtcd(stream.Size))
	if err != nil {
		return saved, 0, errNotSaved(err)
	}
	defer f.Drop()
	key, err := snapfile.Write(stream, stream.Size, timeoutWriter{f, writeTimeout, stream.Close}, s.to, s.Meter)
	if err != nil {
		if exit.Temporary(err) {
			return saved, 0, errNotSaved(err)
		}
		return saved, 0, exit.NotNow(err)
	}
	written, err := snapfile.CheckWritten(f.File, key, s.Meter)
	if err != nil {
		return saved, stream.Member, exit.NotNow(fmt.Errorf("%w: member %s at %s: %w", errDamaged, stream.Member, stream.From, err))
	}
	saved, err = s.keep(ctx, f, written, stream.Member)
	return saved, stream.Member, err
}

// keep gives a checked snapshot its manifest and its final name, and only then deletes older ones.
func (s *saving) keep(ctx context.Context, f *snapshot.File, written snapfile.Written, by joiner.ID) (saved Saved, err error) {
	name := snapshot.Name{At: time.Now().UTC().Truncate(time.Second), Cluster: s.status.Cluster.ID, Revision: written.Revision, Encrypted: len(s.to) > 0}
	dir, m := Directory(s.Dir), s.manifest(name, written, by)
	entry := Stored{Manifest: m, Store: dir}.Entry()
	if catalog.WentBack(entry, s.before.ForRules().Entries) {
		if s.timeline.ID != "" {
			return saved, errWentBack
		}
		m.Timeline, entry.Timeline = catalog.Timeline{}, catalog.Timeline{Cluster: m.Cluster} // no new one can be started
	}
	if err := dir.Put(ctx, hiddenManifest(m.Name), m.Sign(nil)); err != nil {
		return saved, errNotSaved(err)
	}
	path, err := f.Keep(name)
	if err != nil {
		return saved, errNotSaved(err)
	}
	saved = Saved{snapfile.Describe(path, m.Name, written.Snapshot, name.Encrypted), m}
	if saved.Deleted, err = prune(ctx, dir, s.before, catalog.Retention{Saved: entry, Keep: s.Keep, MemberSince: s.memberSince()}); err != nil {
		return saved, exit.WriteFailed(fmt.Errorf("%s was saved, but older snapshots could not be deleted: %w", path, err))
	}
	return saved, nil
}

func (s *saving) manifest(name snapshot.Name, written snapfile.Written, by joiner.ID) Manifest {
	m := Manifest{
		Format: manifestFormat, Name: name.String(), Size: written.Size, Cluster: name.Cluster, Revision: name.Revision, Time: name.At,
		Etcd: written.Version, Quorum: s.status.Quorum, Timeline: s.timeline,
		Corrupt: keyspace.IsMarkedCorrupt(written.Plain, written.Plain.Size(), uint64(by)),
	}
	if m.Timeline.ID == "" {
		if t := TimelineIn(written.Plain, written.Plain.Size(), name.Cluster); t.ID != "" {
			m.Timeline = t
		}
	}
	const maxMembers, maxName = 9, 64 // a manifest has a size limit
	for _, member := range written.Members[:min(len(written.Members), maxMembers)] {
		m.Members = append(m.Members, format.Truncate(member.Name, maxName))
	}
	slices.Sort(m.Members)
	return m
}

// memberSince returns the value of catalog.Retention.MemberSince. The directory changes only when it is filled.
func (s *saving) memberSince() time.Time {
	member, err := os.Stat(filepath.Join(s.DataDir, "member"))
	if err != nil || s.status.Data != joiner.OwnMember {
		return time.Time{}
	}
	return member.ModTime().Truncate(time.Second)
}

// writeTimeout is how long one write to the file may take.
const writeTimeout = 2 * time.Minute

// timeoutWriter calls giveUp if a write takes longer than limit. While a member sends a snapshot, it cannot reuse
// pages of its database, and a defragmentation would block all its clients. A local disk that hangs must therefore not
// keep the request open.
type timeoutWriter struct {
	io.Writer
	limit  time.Duration
	giveUp func()
}

func (w timeoutWriter) Write(b []byte) (int, error) {
	late := time.AfterFunc(w.limit, w.giveUp)
	n, err := w.Writer.Write(b)
	if inTime := late.Stop(); err == nil && !inTime {
		err = fmt.Errorf("a write of the snapshot took longer than %s", w.limit)
	}
	return n, err
}

// errNotSaved adds an exit code to an error that kept a snapshot from being saved.
func errNotSaved(err error) *exit.Error {
	if errors.Is(err, snapshot.ErrBusy) {
		return exit.NotNow(err)
	}
	return exit.WriteFailed(fmt.Errorf("the snapshot was not saved: %w", err))
}
