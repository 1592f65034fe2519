package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// inspection is what an etcd would find if it started on the data now. It follows the
// steps of etcd (server/etcdserver/bootstrap.go):
//
//  1. Open the database.
//  2. Read the whole WAL.
//  3. Load the newest snapshot that the WAL records.
//  4. Continue with the WAL from there.
type inspection struct {
	dirs           *memberDirs
	db             backend
	log            *raftlog.Log
	snap           snapFile     // the snapshot file that findNewestSnapshot has found
	loadedSnapshot raftlog.Mark // the snapshot that etcd loads, zero for none
	skipReason     string       // why newer snapshot files were skipped
	last           uint64       // the last entry of the WAL

	skippedVersion joiner.Version // the cluster version in the newest skipped snapshot file
}

// isUnused reports whether neither the log nor any other file shows that the member ever took part in a
// cluster. The log alone is not enough, because the disk may have lost a part of it.
func (i *inspection) isUnused() bool {
	snapshots, err := i.dirs.snapshots()
	return err == nil && len(snapshots) == 0 && i.log.Unused() && i.db.applied == 0 && len(i.db.members)+len(i.db.removed) == 0 && !i.dirs.hasOtherLog()
}

// hasOtherLog reports whether etcd's default WAL directory may contain a log in addition to the configured
// one. That happens if etcd 2.3 is started with a different WAL directory, because it does not notice the
// existing log.
func (m *memberDirs) hasOtherLog() bool {
	dir, err := openDirIfAny(walDirOf(m.dataDir, ""))
	if dir == nil {
		return err != nil
	}
	defer dir.Close()
	if sameDir(dir, m.wal) {
		return false
	}
	list, err := names(dir, ".wal")
	return err != nil || len(list) > 0
}

// examine follows etcd's startup steps. It returns an error of type damaged if etcd would crash, and of
// type unchecked if some data was not read. After an error, the inspection contains what was read up to
// that step.
func (m *memberDirs) examine(segments []string) (*inspection, error) {
	i := &inspection{dirs: m}
	steps := []func() error{
		i.openDatabase,
		func() error { return i.readLog(segments) },
		i.chooseSnapshot,
		i.checkDatabaseCoversSnapshot,
		i.checkWALContinues,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return i, err
		}
	}

	return i, nil
}

func (i *inspection) openDatabase() (err error) {
	if i.db, err = i.dirs.readBackend("db"); err == nil && i.db.damage != "" {
		return damaged(i.db.damage)
	}
	return err
}

// lastWALIndex returns the last entry of the WAL, or 0 if the WAL was not read completely.
func (i *inspection) lastWALIndex() uint64 {
	if i.last == math.MaxUint64 {
		return 0
	}
	return i.last
}

// lostPromotions counts the voters that the database still lists as learners. It omits the members that are
// voters in the snapshot, because etcd 3.6 repairs their entries.
func (i *inspection) lostPromotions() int {
	snapshot := storeMembership(i.snap.Store)
	return len(filter.Drop(i.db.lostPromotions, func(id joiner.ID) bool {
		m, known := snapshot.members[id]
		return known && !m.Learner
	}))
}

func (i *inspection) readLog(segments []string) error {
	var list []raftlog.Segment
	for _, name := range segments {
		if number, first, ok := raftlog.ParseName(name); ok {
			list = append(list, raftlog.Segment{Name: filepath.Join(i.dirs.walDir, name), Number: number, First: first, Open: i.opener(name)})
		}
	}

	if len(list) == 0 {
		return damagef("no file in %q has the name of a WAL segment, such as %016x-%016x.wal", i.dirs.walDir, 0, 0)
	}

	etcd, err := i.walRules()
	if err != nil {
		return err
	}

	i.log, err = raftlog.Read(list, etcd, math.MaxInt64) // as etcd does
	switch {
	case errors.Is(err, errNotRegular):
		return damagef("a segment in %q is not a regular file", i.dirs.walDir)
	case errors.Is(err, ErrLink):
		return unchecked(err.Error())
	case err == nil && i.log.Unread():
		return uncheckedf("the WAL in %q exceeds a limit of elastic-etcd", i.dirs.walDir)
	}

	return wrap("WAL directory", err)
}

// opener returns a function that opens a segment. The function looks up i.dirs when it is called, because a
// Reader caches the inspection and later gives it newly opened directories.
func (i *inspection) opener(name string) func() (io.ReadCloser, int64, error) {
	return func() (io.ReadCloser, int64, error) {
		f, info, err := openLinked(i.dirs.wal, name)
		if err != nil {
			return nil, 0, err
		}
		return f, info.Size(), nil
	}
}

// walRules returns the version whose rules apply to the WAL. If there is no database, the data was written
// by etcd 2.3 or the database is lost, and the version is taken from the newest snapshot.
func (i *inspection) walRules() (raftlog.Etcd, error) {
	if !i.db.version.Known() {
		if err := i.findNewestSnapshot(func(snapFile) bool { return true }); err != nil {
			return 0, err
		}
		i.db.version = i.snap.version
		if !i.db.version.Known() {
			i.db.version = i.skippedVersion
		}
	}

	switch v := i.effectiveVersion(); {
	case v.Major == 2:
		return raftlog.Etcd23, nil
	case v.Major == 3 && v.Minor <= 4:
		return raftlog.Etcd34, nil
	}

	return raftlog.Etcd35, nil
}

// effectiveVersion returns the version of the etcd that will open the data. That is the installed version,
// which is newer than the data during an upgrade. If it is unknown, the version of the data is used.
func (i *inspection) effectiveVersion() joiner.Version {
	if i.dirs.etcd.Major == 3 && i.db.version.Major != 2 {
		return i.dirs.etcd
	}
	return i.db.version
}

// findNewestSnapshot sets i.snap to the newest readable snapshot file for which matches returns true.
func (i *inspection) findNewestSnapshot(matches func(snapFile) bool) error {
	list, err := i.dirs.snapshots()
	if err != nil {
		return err
	}

	i.snap = snapFile{}
	i.skipReason = ""
	for _, name := range list {
		s, err := i.dirs.readSnapshot(name)
		switch {
		case err != nil:
			return err
		case s.whyUnreadable != "":
			return unchecked(s.whyUnreadable)
		case s.broken != nil && i.skipReason == "":
			i.skipReason = fmt.Sprintf(" (%q: %v)", s.path, s.broken)
			i.skippedVersion = s.version
		case s.broken == nil && matches(s):
			i.snap = s
			return nil
		}
	}

	return nil
}

// chooseSnapshot finds the snapshot that etcd loads. etcd 2.3 loads the newest readable file. etcd 3.4 to
// 3.6 load the newest file that the WAL records. From 3.7 on, etcd uses only the record in the WAL.
func (i *inspection) chooseSnapshot() error {
	valid := i.log.Valid()
	switch v := i.effectiveVersion(); {
	case v.Major == 2 || !v.Known():
		i.loadedSnapshot = i.snap.Mark // i.snap was set by walRules
		return nil
	case v.Major == 3 && v.Minor < 7:
		err := i.findNewestSnapshot(func(s snapFile) bool { return slices.Contains(valid, s.Mark) })
		i.loadedSnapshot = i.snap.Mark
		return err
	case len(valid) > 0:
		i.loadedSnapshot = valid[len(valid)-1]
	}

	return nil
}

// checkDatabaseCoversSnapshot checks that the database contains all entries up to the snapshot. It also
// considers a database received from the leader, which is named *.snap.db until etcd renames it.
func (i *inspection) checkDatabaseCoversSnapshot() error {
	if i.db.whyUnreadable != "" {
		return unchecked(i.db.whyUnreadable)
	}

	if i.loadedSnapshot.Index <= i.db.applied || i.effectiveVersion().Major != 3 {
		return nil
	}

	if !i.db.exists {
		return damagef("%q is missing, but etcd loads the snapshot of entry %d, which needs it", i.db.path, i.loadedSnapshot.Index)
	}

	sent, err := i.dirs.readBackend(fmt.Sprintf("%016x.snap.db", i.loadedSnapshot.Index))
	switch {
	case err != nil:
		return err
	case sent.whyUnreadable != "":
		return unchecked(sent.whyUnreadable)
	case sent.damage != "":
		return damaged(sent.damage)
	case sent.exists && sent.applied >= i.loadedSnapshot.Index:
		i.db = sent
		return nil
	case i.db.size == 0:
		return damagef("%q is empty, but etcd loads the snapshot of entry %d, which needs it", i.db.path, i.loadedSnapshot.Index)
	case i.db.applied == 0 && i.isSnapshotFromEtcd23():
		return unchecked("it was written by etcd 2.3, and etcd 3 has not converted it yet")
	}

	return damagef("%q is older than the newest snapshot: it has the data up to entry %d, but etcd loads the snapshot of entry %d",
		i.db.path, i.db.applied, i.loadedSnapshot.Index)
}

// isSnapshotFromEtcd23 reports whether etcd 2.3 made the snapshot. etcd 3.0 migrates such data.
func (i *inspection) isSnapshotFromEtcd23() bool {
	return i.snap.Mark == i.loadedSnapshot && i.snap.version.Major == 2
}

// checkWALContinues checks that the WAL continues from the snapshot.
func (i *inspection) checkWALContinues() (err error) {
	if i.last, err = i.log.OpenAt(i.loadedSnapshot); err != nil {
		return damagef("%v%s", err, i.skipReason)
	}
	return nil
}

// A follower of etcd 3.6 or later applies committed entries while it writes them to its WAL
// (etcdserver/raft.go). If it is killed between the two, its database is ahead of its WAL. The follower has
// not acknowledged these entries, so the leader sends them again. etcd then writes them to the WAL, but does
// not apply them a second time.

// isDatabaseAhead reports whether the database contains entries that the WAL lacks. That is possible even if
// the WAL has the higher index: the WAL then ends with entries of a former leader, which were about to be
// replaced. The terms are only compared for a database of etcd 3.6 or later, because etcd 3.4 leaves a stale
// term in the database.
// lastWALTerm returns the term of the last entry of the WAL, or 0 if the WAL was not read completely.
func (i *inspection) lastWALTerm() uint64 {
	end, _ := i.log.End(i.loadedSnapshot) // zero on an error
	return end.Term
}

func (i *inspection) isDatabaseAhead() bool {
	end, err := i.log.End(i.loadedSnapshot)
	if err != nil {
		return false
	}
	hasLaterTerm := i.db.storageVersion.Known() && i.db.term > end.Term
	return i.db.applied > end.Index || hasLaterTerm
}

// lastEntry returns the index and term of the last entry in the WAL or, if the database is ahead, in the database.
func (i *inspection) lastEntry() (raftlog.Mark, error) {
	end, err := i.log.End(i.loadedSnapshot)
	if i.isDatabaseAhead() {
		end = raftlog.Mark{Index: i.db.applied, Term: max(i.db.term, end.Term)}
	}
	return end, err
}

// aheadWarning returns a warning if the database is ahead of the WAL, and "" otherwise. A WAL that has lost
// acknowledged entries looks the same. Only the leader knows which entries the member has acknowledged, so
// package joiner checks for that case.
func (i *inspection) aheadWarning() string {
	if !i.isDatabaseAhead() {
		return ""
	}
	text := fmt.Sprintf("%q has the data up to entry %d, which the WAL in %q lacks: ", i.db.path, i.db.applied, i.dirs.walDir)
	if len(i.membership().members) < 2 {
		return text + "no other member has the missing entries, so etcd skips as many writes, and may not serve"
	}
	return text + "this is normal if etcd was killed while it was catching up, and the leader will send the entries again"
}

// findTracesWithoutWAL looks for traces of a member when the WAL is missing. If it finds any, the WAL was lost and the
// data is damaged. A database without members is left over from a failed first start, so the data
// directory is still reported as fresh.
func (m *memberDirs) findTracesWithoutWAL(d *joiner.Disk) error {
	list, err := names(m.snap, ".snap")
	if m.snap == nil || err != nil {
		return wrap("data directory", err)
	}

	for _, name := range list {
		if snapName.MatchString(name) {
			d.State, d.Detail = joiner.DiskDamaged, fmt.Sprintf("the WAL is missing, but %q is a snapshot of a member that ran", filepath.Join(m.snapDir(), name))
		}
	}

	if err := m.readDB(d); err != nil || d.State != joiner.DiskDamaged || !m.hasOtherLog() {
		return err
	}

	d.Detail = fmt.Sprintf("its WAL is in %q, not in %q: move it there, or remove the setting of the WAL directory", walDirOf(m.dataDir, ""), m.walDir)
	return nil
}

// readDB checks the database of etcd 3.
func (m *memberDirs) readDB(d *joiner.Disk) error {
	path := filepath.Join(m.snapDir(), "db")
	f, info, err := m.openSnap("db")
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case errors.Is(err, errNotRegular):
		d.State = joiner.DiskDamaged
		d.Detail = fmt.Sprintf("%q is not a regular file", path)
		return nil
	case err != nil:
		return wrap("data directory", err)
	}

	defer f.Close()
	if info.Size() == 0 {
		return nil // etcd was stopped before its first write
	}

	d.Running = dbLocked(f)
	if d.Running {
		return nil
	}

	switch members, err := hasMembers(f, info.Size()); {
	case err != nil:
		d.State = joiner.DiskDamaged
		d.Detail = fmt.Sprintf("the WAL is missing, and %q cannot be read: %v", path, err)
	case members:
		d.State = joiner.DiskDamaged
		d.Detail = fmt.Sprintf("the WAL is missing, but %q belongs to a member that ran", path)
	}

	return nil
}

// hasMembers reports whether an etcd database contains members, including removed ones.
func hasMembers(r io.ReaderAt, size int64) (found bool, err error) {
	db, err := bolt.Open(r, size)
	if err != nil {
		return false, err
	}
	for _, bucket := range []string{"members", "members_removed"} {
		if e := db.Each(bucket, func(_, _ []byte) error { found = true; return nil }); e != nil {
			return false, e
		}
	}
	return found, nil
}
