package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/joiner"
)

// Read returns what a data directory contains. walDir "" means etcd's default, <dataDir>/member/wal. Read
// writes nothing and keeps no lock, so it does not disturb a running or starting etcd. An error names a
// path that cannot be read. Invalid data is not an error, but the state DiskDamaged.
func Read(dataDir, walDir string) (joiner.Disk, error) {
	return new(Reader).Read(dataDir, walDir)
}

// Reader reads a data directory repeatedly. It caches the result for unchanged files, because a WAL can
// have several hundred megabytes.
type Reader struct {
	// Etcd is the version of the etcd that would start on the data, or zero if it is unknown. Minor
	// versions differ in which damage makes them crash.
	Etcd joiner.Version
	// Lenient reports damage only in joiner.Disk.Detail, and leaves it to etcd whether to start. Data
	// without a WAL that identifies its member is still DiskDamaged, because etcd cannot continue as that
	// member.
	Lenient bool
	// PeerURLs are the peer URLs of this host. MakeAlone needs them for a member that has left, because
	// the data may no longer contain them.
	PeerURLs []string
	// Editor, if set, chooses the keys that MakeAlone changes besides the recovery marker.
	Editor revbump.Editor
	// NeedsClientURLs makes Read search the WAL of a running etcd if the database lacks the client URLs of its own member.
	// etcd 3.5.1 to 3.5.19 never write them there (etcd-io/etcd#19557).
	NeedsClientURLs bool

	files  string // fingerprint of the files at the last inspection
	result inspectionResult
	cache  inspectionCache
}

// Read works like the function Read.
func (r *Reader) Read(dataDir, walDir string) (joiner.Disk, error) {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return joiner.Disk{}, err
	}
	defer p.close()

	p.etcd = r.Etcd
	d, err := r.read(p)
	if err != nil {
		return joiner.Disk{}, err
	}

	d.ReadOnly = readOnly(dataDir, p.walDir)
	d.Departure = p.departure(d)
	if d.KeptOff = readKeptOff(p.data); d.KeptOff != nil {
		d.KeptOff.File = filepath.Join(dataDir, keptOffFile)
	}
	if err := checkArchivable(dataDir, walDir, d); err != nil {
		d.NoArchive, d.HasTooManyArchives = err.Error(), errors.Is(err, errTooManyArchives)
	}
	d.Archives = archivesOf(dataDir, walDir)
	if d.State == joiner.DiskData {
		d.Copy = readCopyRecord(p.data, dataDir, d)
		d.OtherHistory = readOtherHistory(p.data, d)
		d.Restored, d.Restore = p.readRestoreMarker()
		// The log still ends with the last entry that the restore wrote: see Receipt.Last.
		d.NeverStarted = d.Restored && d.Last != 0 && d.Last == ReadReceipt(dataDir).Last
		mayBeUnformed := d.Detail == "" && !d.Restored && !slices.ContainsFunc(d.Members, joiner.Member.Started)
		d.Unformed = mayBeUnformed && hasOnlyInitialEntries(dataDir, walDir)
	}

	if d.Recovery, err = recoveryOf(dataDir, d, r.result.members); err != nil {
		return d, err
	}

	d.Record, err = p.readRecord(walDir, d)
	if d.Record == nil && err == nil && d.State == joiner.DiskFresh {
		d.Record = readFallback(dataDir)
	}

	return d, err
}

// read inspects the data if there is a WAL, and otherwise looks for other traces of a member.
func (r *Reader) read(p *memberDirs) (joiner.Disk, error) {
	d := joiner.Disk{State: joiner.DiskFresh}
	segments, err := p.segments()
	switch {
	case err != nil:
		return d, err
	case len(segments) == 0:
		return d, p.findTracesWithoutWAL(&d)
	}
	if d, err = p.readWAL(segments); err != nil || d.State != joiner.DiskData {
		return d, err
	}
	return r.inspectData(p, segments, d)
}

// inspectData determines whether etcd can run on the data, and which members the data lists. If an etcd is
// running, it only reads the members from the database.
func (r *Reader) inspectData(p *memberDirs, segments []string, d joiner.Disk) (joiner.Disk, error) {
	d.Running = d.Running || p.dbLocked()
	if d.Running {
		var urlsOf joiner.ID
		if r.NeedsClientURLs {
			urlsOf = d.MemberID
		}
		p.runningMembership(&r.cache, urlsOf).describe(&d)
		d.Incoming = p.incomingSnapshotBytes()
		return d, nil
	}

	r.cache.dbMemberList = "" // the next etcd may publish other client URLs without changing the database
	if files := p.fingerprint(segments) + r.Etcd.String(); files != r.files {
		found, err := r.cache.inspect(p, segments)
		if err != nil {
			return d, err
		}
		r.files = files
		r.result = found
	}

	d.Last, d.LastTerm = r.result.last, r.result.lastTerm
	d.Commit = r.result.commit
	d.LostPromotions = r.result.lostPromotions
	d.Unused = r.result.unused
	d.StorageVersion = r.result.storageVersion
	d.ClusterVersion = r.result.clusterVersion
	d.Downgrading = r.result.downgrading
	if r.result.intact != nil {
		d.V2 = r.result.intact.v2()
	}

	d.Warning = r.result.warning
	r.result.members.describe(&d)
	if r.result.damage == "" {
		return d, nil
	}

	again, err := p.readWAL(segments)
	if again.Running || p.dbLocked() { // an etcd started meanwhile
		d.Running = true
		r.files = ""
		return d, err
	}

	if r.Lenient || !isTestedVersion(r.Etcd) || !isTestedVersion(d.StorageVersion) {
		d.Detail = r.result.damage
		return d, err
	}

	return joiner.Disk{State: joiner.DiskDamaged, MemberID: d.MemberID, ClusterID: d.ClusterID, Detail: r.result.damage}, err
}

// hasFile reports whether root contains a file with this name. It returns false for a nil root.
func hasFile(root *os.Root, name string) bool {
	if root == nil {
		return false
	}
	_, err := root.Lstat(name)
	return err == nil
}

// checkArchivable returns the error with which Archive would refuse.
func checkArchivable(dataDir, walDir string, d joiner.Disk) error {
	if d.State == joiner.DiskFresh || d.Running {
		return nil
	}
	dirs, err := dirsToArchive(dataDir, walDir)
	if err != nil {
		return err
	}
	return checkCanArchive(dirs, suffixOf(d), time.Now())
}

func wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", what, err)
}

// segments lists the files by which etcd 3 detects a WAL (storage/wal/util.go, Exist), oldest first. It
// skips preallocated files, whose names end in .tmp.
func (m *memberDirs) segments() ([]string, error) {
	list, err := names(m.wal)
	list = slices.DeleteFunc(list, func(name string) bool { return !strings.HasSuffix(name, ".wal") })
	if slices.ContainsFunc(list, isSegment) { // etcd skips the others, which may be of any member
		list = slices.DeleteFunc(list, func(name string) bool { return !isSegment(name) })
	}
	return list, wrap("WAL directory", err)
}

func isSegment(name string) bool {
	_, _, ok := raftlog.ParseName(name)
	return ok
}

// readWAL reads the member ID and the cluster ID from the first readable segment. Every segment begins with
// them.
func (m *memberDirs) readWAL(segments []string) (joiner.Disk, error) {
	d := joiner.Disk{State: joiner.DiskDamaged}
	for _, name := range segments {
		s, err := readSegment(m.wal, name)
		if err != nil {
			return d, wrap("WAL directory", err)
		}
		d.Running = d.Running || s.locked
		switch {
		case d.State == joiner.DiskData:
		case s.damage == "":
			d.State = joiner.DiskData
			d.MemberID = s.member
			d.ClusterID = s.cluster
			d.Detail = ""
		case d.Detail == "":
			d.Detail = fmt.Sprintf("WAL segment %q: %s", filepath.Join(m.walDir, name), s.damage)
		}
	}

	return d, nil
}

// HasData reports whether dataDir contains an etcd database, or walDir a WAL segment. An empty walDir means
// <dataDir>/member/wal. HasData does not open the files, so it says nothing about their state.
func HasData(dataDir, walDir string) bool {
	if walDir == "" && dataDir != "" {
		walDir = filepath.Join(dataDir, "member", "wal")
	}
	return hasMatch(dataDir, "member/snap/db") || hasMatch(walDir, "*-*.wal")
}

func hasMatch(dir, pattern string) bool {
	if dir == "" {
		return false
	}
	found, _ := fs.Glob(os.DirFS(dir), pattern) // unreadable files are treated as missing
	return len(found) > 0
}

// ReadMembers returns the member that a data directory belongs to, and the other members, as its database
// lists them. It is much faster than Read, because it checks nothing and skips the end of the log. The
// results may therefore lack the latest change. They are zero if anything cannot be read.
func ReadMembers(dataDir, walDir string) (self joiner.Member, others []joiner.Member) {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return self, nil
	}
	defer p.close()

	segments, err := p.segments()
	if err != nil || len(segments) == 0 {
		return self, nil
	}

	d, err := p.readWAL(segments)
	if err != nil || d.State != joiner.DiskData {
		return self, nil
	}

	for _, m := range p.runningMembership(new(inspectionCache), 0).list() {
		if m.ID == d.MemberID {
			self = m
		} else {
			others = append(others, m)
		}
	}

	return self, others
}
