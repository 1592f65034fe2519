package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// continuation rewrites a member's data so that it continues as a single-member cluster after a recovery
// or a restore, at a higher revision, index and term. It leaves the same files as etcd does after it has
// received a snapshot from its leader:
//
//  1. a database that contains all entries up to the snapshot,
//  2. a snapshot file,
//  3. a WAL that records the snapshot. The record is in a new segment, and until that segment
//     is renamed into place, etcd ignores the other two files.
//
// The segment contains the entries that the database lacks, under new indexes, then the removals of the other
// members, and the recovery marker. etcd applies them before it serves clients.
//
// The revision, index and term jump ahead because clients may have seen values from the lost members that this data
// has not reached. Package revbump computes the new values from the clock, and encodes the requests.
type continuation struct {
	*inspection
	self      joiner.ID
	unchanged func() bool // reports whether the files are still as they were read

	// key and value are the recovery marker.
	key    string
	value  joiner.RecoveryMarker
	edits  revbump.Edits
	editor revbump.Editor // adds to edits; may be nil
	// isRecovery is false in a restore, where etcdutl has already advanced the revision.
	isRecovery    bool
	now           time.Time
	newSnapshot   raftlog.Mark // the index and term of the new snapshot
	wroteSnapshot bool         // the file nextSnapshot has been written
	segment       *raftlog.Sequel
	alarms        []revbump.Alarm // the alarms that remain active

	// reinstates is true if the member has left and its removal is being undone. The member is then added
	// back with peerURLs, the peer URLs of this host.
	reinstates bool
	peerURLs   []string
}

// The names of the unfinished files. etcd deletes the first two when it starts, and ignores the third.
const (
	nextDatabase = "db.tmp.elastic-etcd"
	nextSnapshot = "db.tmp.elastic-etcd-snapshot"
	nextSegment  = "elastic-etcd.tmp"
)

// newContinuation reads the data. It changes nothing.
func (m *memberDirs) newContinuation(key string, mark joiner.RecoveryMarker) (*continuation, error) {
	return new(Reader).newContinuation(m, key, mark)
}

func (r *Reader) newContinuation(p *memberDirs, key string, mark joiner.RecoveryMarker) (*continuation, error) {
	segments, err := p.segments()
	if err != nil {
		return nil, err
	}

	d, err := p.readWAL(segments)
	switch {
	case err != nil:
		return nil, err
	case d.Running || p.dbLocked():
		return nil, ErrRunning
	case d.State != joiner.DiskData:
		return nil, damaged(d.Detail)
	}

	before := p.fingerprint(segments)
	s := &continuation{self: d.MemberID, key: key, value: mark, editor: r.Editor, now: time.Now()}
	s.unchanged = func() bool { return !p.dbLocked() && p.fingerprint(segments) == before }
	if s.inspection, err = r.examine(p, segments, before); err != nil {
		return s, err
	}

	s.reinstates = s.undoableDeparture(d) != nil
	s.peerURLs = r.PeerURLs
	return s, nil
}

// recover performs a recovery. It modifies a copy of the database, because etcd must never start with the
// old log and the new database.
func (c *continuation) recover() error {
	c.isRecovery = true
	defer func() {
		_, _, _ = remove(c.dirs.snap, nextDatabase), remove(c.dirs.snap, nextSnapshot), remove(c.dirs.wal, nextSegment)
	}() // clean up after a failure

	db, err := c.copyDatabase()
	if err != nil {
		return err
	}

	if err := c.prepare(db, raftlog.Mark{}); err != nil {
		return err
	}

	sent := fmt.Sprintf("%016x.snap.db", c.newSnapshot.Index)
	return c.dirs.append(c.segment.Previous, c.unchanged, func() error {
		if err := c.saveSnapshot(); err != nil {
			return err
		}
		if err := rename(c.dirs.snap, nextDatabase, sent); err != nil {
			return err
		}
		if err := rename(c.dirs.wal, nextSegment, c.segment.Name); err != nil { // this rename commits the recovery
			return err
		}
		return rename(c.dirs.snap, sent, "db") // after a crash, etcd does this rename itself
	})
}

// restore performs a restore. It modifies the database in place, because no etcd can find this data before it
// is complete. The parameter reached is the last entry in the backup that is being restored. The result lists
// the types of the alarms that remain active.
func (c *continuation) restore(reached raftlog.Mark) (kinds []string, err error) {
	db, err := c.dirs.snap.OpenFile("db", os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}

	if err := c.prepare(db, reached); err != nil {
		return nil, err
	}

	if err := c.saveSnapshot(); err != nil {
		return nil, err
	}

	for _, a := range c.alarms {
		kinds = append(kinds, a.String())
	}

	slices.Sort(kinds)
	return slices.Compact(kinds), rename(c.dirs.wal, nextSegment, c.segment.Name)
}

func (c *continuation) copyDatabase() (*os.File, error) {
	if c.dirs.snap == nil {
		return nil, damagef("%q is missing", c.dirs.snapDir())
	}

	out, err := create(c.dirs.snap, nextDatabase)
	if err != nil || !c.db.exists {
		return out, err
	}

	in, _, err := c.dirs.openSnap(filepath.Base(c.db.path))
	if err == nil {
		defer in.Close()
		_, err = io.Copy(out, in)
	}

	if err != nil {
		return nil, errors.Join(fmt.Errorf("copy %q: %w", c.db.path, err), out.Close())
	}

	return out, nil
}

// prepare updates and closes the database, and writes the snapshot file and the segment under their temporary
// names.
func (c *continuation) prepare(db *os.File, reached raftlog.Mark) error {
	return revbump.Change(db, func(db revbump.Database) (err error) {
		if c.newSnapshot, err = c.newSnapshotPosition(reached); err != nil {
			return err
		}

		members, err := c.moveSnapshot()
		if err != nil {
			return err
		}

		f, err := create(c.dirs.wal, nextSegment)
		if err != nil {
			return err
		}

		if c.segment, err = c.log.Sequel(f, c.loadedSnapshot, c.newSnapshot, members); err == nil {
			err = c.write(db)
		}

		return errors.Join(err, f.Sync(), f.Close())
	})
}

var errTooHigh = errors.New("its revision, index or term is higher than any that etcd reaches")

// newSnapshotPosition returns the index and term of the new snapshot.
func (c *continuation) newSnapshotPosition(reached raftlog.Mark) (raftlog.Mark, error) {
	end, err := c.lastEntry()
	index := max(end.Index, c.last, reached.Index)
	term := max(end.Term, c.log.Term, reached.Term)
	if err == nil && max(index, term) > revbump.Limit {
		err = errTooHigh
	}
	return raftlog.Mark{Index: revbump.Index(index, c.now), Term: revbump.Term(term, c.now)}, err
}

func snapshotName(m raftlog.Mark) string { return fmt.Sprintf("%016x-%016x.snap", m.Term, m.Index) }

// moveSnapshot writes a copy of the snapshot file that etcd currently loads, with the new index and term,
// and returns the members in it. If the file is lost, nothing is written: etcd 3.7 does not need it.
func (c *continuation) moveSnapshot() (members []byte, err error) {
	file := raftlog.NoSnapshot()
	if from := c.loadedSnapshot; from != (raftlog.Mark{}) {
		old := c.snap
		if old.Mark != from {
			old, err = c.dirs.readSnapshot(snapshotName(from))
		}
		if err != nil || old.broken != nil || old.Mark != from {
			return nil, err
		}
		f, info, err := c.dirs.openSnap(filepath.Base(old.path))
		if err != nil {
			return nil, err
		}
		defer f.Close()
		file = io.NewSectionReader(f, 0, info.Size())
	}

	out, err := create(c.dirs.snap, nextSnapshot)
	if err != nil {
		return nil, err
	}

	c.wroteSnapshot = true
	members, err = raftlog.MoveSnapshot(out, file, c.newSnapshot)
	return members, errors.Join(err, out.Sync(), out.Close())
}

// write writes the entries of the segment, and updates the database to match them.
func (c *continuation) write(db revbump.Database) error {
	shift, err := c.advanceRevision(db)
	if err != nil {
		return err
	}

	if c.edits.Auth != nil {
		if err := db.SetAuth(*c.edits.Auth); err != nil {
			return err
		}
	}

	// state has the active alarms and the values of the key of the recovery marker. copyEntries updates it with the
	// entries that the database lacks.
	state := db.State(c.key)
	if c.editor != nil {
		db.ShowKeys(c.editor)
	}

	applied, err := c.copyEntries(shift, state)
	if err != nil {
		return err
	}

	if err := c.reinstate(db); err != nil {
		return err
	}

	if err := c.removeOthers(); err != nil {
		return err
	}

	if c.editor != nil {
		c.edits.Keys = append(c.edits.Keys, c.editor.Edits()...)
	}

	// Requests first clears all alarms, because etcd would otherwise drop the writes. It then raises those that
	// finalRequests lists.
	for _, request := range state.Requests(c.finalRequests(state, shift)) {
		c.segment.Request(request)
	}

	return cmp.Or(c.segment.Commit(), db.SetApplied(applied, c.newSnapshot.Term))
}

// advanceRevision advances the revision in a recovery. It does nothing in a restore.
func (c *continuation) advanceRevision(db revbump.Database) (revbump.Shift, error) {
	switch from := db.Revision(); {
	case !c.isRecovery:
		return revbump.Shift{}, nil
	case from > revbump.Limit:
		return revbump.Shift{}, errTooHigh
	default:
		shift := revbump.Shift{From: int64(from), To: revbump.Revision(int64(from), c.now)}
		return shift, db.SetRevision(shift.To)
	}
}

// copyEntries copies the entries that etcd still needs from the old log to the new segment. It returns the
// new index of the last entry that the database contains.
func (c *continuation) copyEntries(shift revbump.Shift, state *revbump.State) (applied uint64, err error) {
	last := uint64(math.MaxUint64)
	if c.isDatabaseAhead() { // a later leader may have replaced the WAL's other entries, so copy only those that are committed and applied
		last = min(c.log.Commit, c.db.applied)
	}

	if c.reinstates {
		c.segment.Keep = uint64(c.self)
	}

	applied, err = c.segment.Carry(c.db.applied, last, func(index uint64, request []byte) []byte {
		switch {
		case index > c.db.applied:
			state.Update(request)
			if c.editor != nil {
				revbump.ShowPuts(request, c.editor)
			}
			// Shift the revisions that the request refers to, so that it has the same outcome after the jump.
			return shift.Request(request)
		case revbump.OnlyInDatabase(request): // it has been applied, and changes nothing in the v2 store
			return nil
		}
		return request
	})

	if c.isDatabaseAhead() {
		c.addMissingChanges()
		applied = c.segment.Last
	}

	return applied, err
}

// addMissingChanges adds the membership changes that the database may contain and the WAL lacks. Before
// 3.7, raft learns its members from the log alone. Duplicates are harmless, because etcd rejects changes
// that it has already applied.
func (c *continuation) addMissingChanges() {
	for _, id := range c.db.removed {
		c.segment.Change(raftlog.Change{Kind: raftlog.RemoveMember, Member: uint64(id)})
	}

	for _, m := range c.db.members {
		add := raftlog.Change{Kind: raftlog.AddMember, Member: uint64(m.ID), JSON: confChangeContext(m, false)}
		if m.Learner {
			add.Kind = raftlog.AddLearner
		}
		c.segment.Change(add)
		if m.ID == c.self && !m.Learner {
			add.JSON = confChangeContext(m, true)
			c.segment.Change(add)
		}
	}
}

// removeOthers adds the member removals that etcd writes for --force-new-cluster. If this member is a
// learner, it is promoted first.
func (c *continuation) removeOthers() error {
	promotion, others, err := c.changesToBeOnlyVoter(c.self, c.reinstates)
	if promotion != nil {
		c.segment.Change(raftlog.Change{Kind: raftlog.AddMember, Member: uint64(c.self), JSON: promotion})
	}
	for _, id := range others {
		c.segment.Change(raftlog.Change{Kind: raftlog.RemoveMember, Member: id})
	}
	return err
}

// finalRequests returns the requests that follow the old log. They write the recovery marker, and delete the
// restart lock, the membership lock and any pending join, which belong to hosts that are gone. A recovery
// raises the alarm joiner.RecoveryAlarm to block writes. If an earlier recovery has left that alarm, a
// restore drops it, because nothing else would clear it.
func (c *continuation) finalRequests(state *revbump.State, shift revbump.Shift) revbump.FinalChanges {
	barrier := revbump.Alarm{Member: uint64(joiner.RecoveryAlarm), Kind: revbump.Corrupt}
	c.alarms = filter.Drop(state.Alarms, func(a revbump.Alarm) bool { return a == barrier || c.edits.Drops(a) || c.blamesLostMember(a) })
	mark, alarms := c.value, c.alarms
	if c.isRecovery {
		alarms = append(slices.Clip(alarms), barrier)
		for _, earlier := range slices.Backward(state.Values) {
			mark = mark.After(joiner.ParseRecoveryMarker(earlier))
		}
	}

	return revbump.FinalChanges{Value: mark.Value(), Delete: records.DroppedByRestore(), Edits: c.edits.Keys, Compact: shift.To, Alarms: alarms}
}

// blamesLostMember reports whether an alarm is about the corrupt data of a member that a recovery leaves behind. It
// returns false for an alarm with the member ID 0, which may be about any member, including this one.
func (c *continuation) blamesLostMember(a revbump.Alarm) bool {
	isOtherMember := a.Member != 0 && a.Member != uint64(c.self)
	return c.isRecovery && a.Kind == revbump.Corrupt && isOtherMember
}

func (c *continuation) saveSnapshot() error {
	if !c.wroteSnapshot {
		return nil
	}
	return rename(c.dirs.snap, nextSnapshot, snapshotName(c.newSnapshot))
}

// create makes an empty file that belongs to the owner of dir. It replaces any file of that name that a
// killed run has left.
func create(dir *os.Root, name string) (*os.File, error) {
	if err := remove(dir, name); err != nil {
		return nil, err
	}
	f, err := dir.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, fileMode)
	if err != nil {
		return nil, err
	}
	if err := chownToParent(dir, ".", f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func rename(dir *os.Root, from, to string) error {
	if err := dir.Rename(from, to); err != nil {
		return err
	}
	return syncDir(dir, ".")
}

// The data of a member that left its cluster may contain the member's own removal. For the last host to
// leave, it always does, because a cluster of two needs both members to commit that removal. etcd exits on
// such data, so a recovery undoes the removal: it omits the entry from the new segment, and adds the member
// back to the database.

// canReinstate reports whether a removal of this member, if the data has one, can be undone. That is
// impossible once a raft snapshot includes the removal, or if the database has entries that the WAL lacks.
func (i *inspection) canReinstate(self joiner.ID) bool {
	if r, _, _ := i.committedMembership(); r.has(self) {
		return true
	}
	committed, pending, ok := i.log.Changes(i.loadedSnapshot.Index)
	isOwnRemoval := func(c raftlog.Change) bool { return c.Kind == raftlog.RemoveMember && joiner.ID(c.Member) == self }
	return ok && !i.isDatabaseAhead() && slices.ContainsFunc(slices.Concat(committed, pending), isOwnRemoval)
}

// undoableDeparture returns what a recovery needs to know about the member's departure. It returns nil if the member
// did not leave, or if its removal cannot be undone. The data is then treated like that of any other
// removed member.
func (i *inspection) undoableDeparture(d joiner.Disk) *recovery.Left {
	departure := i.dirs.departure(d)
	if departure == nil || !i.canReinstate(d.MemberID) {
		return nil
	}
	left := &recovery.Left{Time: departure.Time}
	for _, v := range departure.Voters {
		left.Voters = append(left.Voters, recovery.Member{ID: v.ID, Name: v.Name, PeerURLs: v.PeerURLs})
	}
	return left
}

var errNoPeerURLs = errors.New("its member has left, and the peer URLs of this host are unknown")

// reinstate puts the member back into a database that has applied its removal. The name is left empty,
// because etcd publishes it at startup.
func (c *continuation) reinstate(db revbump.Database) error {
	if r := newMembership(c.db.members, c.db.removed); !c.reinstates || !r.removed[c.self] {
		return nil
	}
	if len(c.peerURLs) == 0 {
		return errNoPeerURLs
	}
	return db.Reinstate(uint64(c.self), c.peerURLs)
}
