package datadir

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/joiner"
)

// The bootstrap record is a file in the data directory. It is only valid together with a marker file in
// member/ that contains the same nonce. If an operator deletes member/, or Archive moves it, the marker is
// gone and the record is spent: it no longer proves that etcd has never run here.
const (
	recordFile = "elastic-etcd-founder.json"
	markerFile = "member/elastic-etcd-founder"
	defaultWAL = "member/wal"
	walMarker  = "elastic-etcd-founder" // in the WAL directory
	maxFile    = 64 << 10               // more than any token, the longest part of a record
)

// WriteRecord writes the bootstrap record r. It states that this host is about to take part in a bootstrap, and that its
// etcd has never run. WriteRecord creates the data directory if it is missing. A crash leaves either no record or a
// complete one, and never loses a record that r continues. An existing record with the same token and member ID is kept,
// unless it is spent.
//
// With r.WALMarker, the WAL directory gets a marker too. etcd 3 deletes it when it creates its WAL
// (storage/wal/wal.go, renameWAL). So the missing marker shows that etcd has run, even if the WAL is lost
// later and member/ still exists.
func WriteRecord(dataDir, walDir string, r joiner.BootstrapRecord) error {
	r.Nonce = rand.Text()
	r.Spent = false
	r.Registered = false
	made, err := makeDir(dataDir)
	if err != nil {
		return wrap("create data directory", err)
	}
	defer made.Close()

	return withLock(dataDir, "write bootstrap record", func(root *os.Root) error {
		if err := checkLinkStaysInside(root, "member"); err != nil {
			return err
		}

		old, _ := loadRecord(root) // one that cannot be read is replaced
		isSame := old != nil && old.Token == r.Token && old.MemberID == r.MemberID && old.FreshStart == r.FreshStart
		switch {
		case isSame && markersIntact(root, walDir, old):
			return nil
		case continues(r, old): // the old record stays valid until the new one replaces it
			r.Nonce = old.Nonce
		default: // with the new marker, the old record would look spent
			if err := remove(root, recordFile); err != nil {
				return err
			}
		}

		if err := mkdirIn(root, "member"); err != nil {
			return err
		}

		if err := writeFile(root, markerFile, []byte(r.Nonce+"\n")); err != nil {
			return err
		}

		if err := writeWALMarker(root, walDir, r); err != nil {
			return err
		}

		return writeJSON(root, recordFile, &r)
	})
}

// MakeDir creates the data directory if it is missing, with the owner of its parent.
func MakeDir(dataDir string) error {
	made, err := makeDir(dataDir)
	if err != nil {
		return wrap("create data directory", err)
	}
	return made.Close()
}

// continues reports whether r adds a token to the old record, and so keeps its tokens and its permit of a fresh start.
func continues(r joiner.BootstrapRecord, old *joiner.BootstrapRecord) bool {
	if old == nil || old.Nonce == "" {
		return false
	}
	isSameMember := r.Token == old.Token && r.MemberID == old.MemberID
	usesPermit := old.FreshStart && r.FreshStart && r.Token != ""
	return isSameMember || usesPermit || slices.Contains(r.EarlierTokens, old.Token)
}

// HasFreshStartPermit reports whether the bootstrap record has ever had the permit of a fresh start. Unlike Read, which
// says whether the permit still applies, it does not inspect the data.
func HasFreshStartPermit(dataDir string) bool {
	root, _ := openDirIfAny(dataDir)
	if root == nil {
		return false
	}
	defer root.Close()

	r, err := loadRecord(root)
	return err == nil && r != nil && r.FreshStart
}

// SetAsideEmptyWAL renames a WAL without any entry or vote, so that etcd bootstraps again. The new name is
// that of etcd's temporary WAL directory, which etcd replaces when it creates a WAL. Archiving the WAL would
// fill the disk, because every start leaves another empty WAL of 64 MB for as long as the cause of the
// failure persists.
func SetAsideEmptyWAL(dataDir, walDir string) error {
	d, _, err := readIfStopped(dataDir, walDir)
	if err != nil {
		return err
	}
	wal := filepath.Clean(walDirOf(dataDir, walDir))
	if !d.Unused {
		return fmt.Errorf("the WAL in %q is not empty", wal)
	}
	return move{wal, wal + ".tmp"}.do()
}

// writeWALMarker writes the marker into the WAL directory, which may be on another disk.
func writeWALMarker(data *os.Root, walDir string, r joiner.BootstrapRecord) error {
	if !r.WALMarker {
		return nil
	}

	return writeInWALDir(data, walDir, walMarker, []byte(r.Nonce+"\n"))
}

func writeInWALDir(data *os.Root, walDir, name string, content []byte) error {
	if walDir == "" {
		if err := errors.Join(mkdirIn(data, defaultWAL), checkLinkStaysInside(data, defaultWAL)); err != nil {
			return err
		}
		return writeFile(data, defaultWAL+"/"+name, content)
	}

	root, err := makeDir(walDir)
	if err != nil {
		return err
	}
	defer root.Close()

	return writeFile(root, name, content)
}

// MarkSpent records that etcd has run. It does nothing if no record exists or if the
// record is already spent.
func MarkSpent(dataDir string) error {
	return updateRecord(dataDir, "mark bootstrap record as spent", func(r *joiner.BootstrapRecord) { r.Spent = true })
}

// MarkRegistered records that the discovery service acknowledged the registration. It
// changes only an existing, unspent record.
func MarkRegistered(dataDir string) error {
	return updateRecord(dataDir, "mark bootstrap record as registered", func(r *joiner.BootstrapRecord) { r.Registered = true })
}

// updateRecord modifies the bootstrap record. It does nothing if no record exists or if the record is
// spent.
func updateRecord(dataDir, doing string, how func(*joiner.BootstrapRecord)) error {
	root, err := openDirIfAny(dataDir)
	if root == nil {
		return wrap(doing, err)
	}
	defer root.Close()

	return withLock(dataDir, doing, func(root *os.Root) error {
		old, err := loadRecord(root)
		if err != nil || old == nil || old.Spent {
			return err
		}
		r := *old
		how(&r)
		if r.Spent == old.Spent && r.Registered == old.Registered {
			return nil
		}
		return writeJSON(root, recordFile, &r)
	})
}

// RecordRun records that an etcd has run here with this discovery token and member ID, which is 0 if it is
// unknown. Call it before the data is archived. The host must then neither bootstrap with that token again,
// nor start again as that member.
func RecordRun(dataDir, token string, member joiner.ID) error {
	return recordRun(dataDir, token, member, nil)
}

// RecordRepair is RecordRun for the data that a repair is about to archive.
func RecordRepair(dataDir, token string, member joiner.ID, repair joiner.RepairRecord) error {
	return recordRun(dataDir, token, member, &repair)
}

func recordRun(dataDir, token string, member joiner.ID, repair *joiner.RepairRecord) error {
	return withLock(dataDir, "record that an etcd has run", func(root *os.Root) error {
		r, err := loadRecord(root)
		if err != nil {
			return err
		}

		isOfThisRun := r != nil && r.Token == token && (member == 0 || r.MemberID == member)
		switch {
		case !isOfThisRun:
			r = &joiner.BootstrapRecord{Token: token, MemberID: member}
		case repair == nil:
			return nil // Archive marks the record as spent
		}
		r.Spent, r.Repair = true, repair
		return writeJSON(root, recordFile, r)
	})
}

// readRecord returns the bootstrap record, or nil if none exists.
func (m *memberDirs) readRecord(walDir string, d joiner.Disk) (*joiner.BootstrapRecord, error) {
	if m.data == nil {
		return nil, nil
	}
	r, err := loadRecord(m.data)
	if err != nil || r == nil {
		return nil, wrap("bootstrap record in "+m.dataDir, err)
	}
	r.Spent = m.isRecordSpent(walDir, d, r)
	return r, nil
}

// isRecordSpent reports whether etcd may have run since the record was written.
func (m *memberDirs) isRecordSpent(walDir string, d joiner.Disk, r *joiner.BootstrapRecord) bool {
	switch {
	case r.Spent:
		return true
	case d.State != joiner.DiskFresh: // a WAL exists
		return true
	case !r.WALMarker && lostEtcd23WAL(m.data): // a WAL of etcd 2.3 existed
		return true
	case markersIntact(m.data, walDir, r):
		return false
	case r.Nonce == "" || !hasNonce(m.data, markerFile, r.Nonce): // member/ was replaced
		return true
	}

	// etcd 3 has deleted the marker in the WAL directory. Either etcd then failed to create its WAL, which
	// leaves the record valid, or it has run and the WAL is lost.
	return d.Running || !m.failedBeforeRaft()
}

// failedBeforeRaft reports whether the database proves that its etcd never sent a raft message, and
// so neither voted nor acknowledged a write.
//
// etcd 3.4 to 3.7 create the database, then the WAL, then commit the bucket "key" with an fsync
// (mvcc.New), and only then start their transport and their raft loop (etcdserver.NewServer). An empty
// member list would be no proof, because etcd commits the members up to 100 ms after it has applied them.
// A missing database proves nothing either, because it may have been lost with the WAL.
func (m *memberDirs) failedBeforeRaft() bool {
	if m.snap == nil {
		return false
	}

	f, info, err := m.openSnap("db")
	if err != nil {
		return false
	}
	defer f.Close()

	db, err := bolt.Open(f, info.Size())
	if err != nil {
		return false
	}

	started, err := db.Has("key")
	return err == nil && !started
}

// lostEtcd23WAL reports whether etcd 2.3 wrote a WAL that is now lost. etcd 2.3 creates member/snap right
// before the WAL. etcd 3 creates it early, and since 3.6 it may fail before it creates the database. For
// etcd 3, the marker in the WAL directory detects the loss.
func lostEtcd23WAL(root *os.Root) bool {
	if _, err := root.Stat("member/snap"); err != nil {
		return false
	}
	_, err := root.Stat("member/snap/db")
	return errors.Is(err, fs.ErrNotExist)
}

// markersIntact reports whether all markers of a record are in place.
func markersIntact(root *os.Root, walDir string, r *joiner.BootstrapRecord) bool {
	if r.Nonce == "" || r.Spent || !hasNonce(root, markerFile, r.Nonce) {
		return false
	}

	if !r.WALMarker {
		return true
	}

	if walDir == "" {
		return hasNonce(root, defaultWAL+"/"+walMarker, r.Nonce)
	}

	wal, err := openDir(walDir)
	if err != nil {
		return false
	}
	defer wal.Close()

	return hasNonce(wal, walMarker, r.Nonce)
}

func hasNonce(root *os.Root, name, nonce string) bool {
	b, err := readFile(root, name)
	return err == nil && strings.TrimSpace(string(b)) == nonce
}

// loadRecord reads the bootstrap record. An invalid file is returned as a spent record: it does not prove
// that etcd has never run, but it shows that a record once existed.
func loadRecord(root *os.Root) (*joiner.BootstrapRecord, error) {
	b, err := readFile(root, recordFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case errors.Is(err, errNotOurFile):
		return &joiner.BootstrapRecord{Spent: true}, nil
	case err != nil:
		return nil, err
	}

	var r joiner.BootstrapRecord
	if json.Unmarshal(b, &r) != nil {
		return &joiner.BootstrapRecord{Spent: true}, nil
	}

	return &r, nil
}

// fallbackSuffix is the suffix of the fallback copy of the bootstrap record. This file is stored next to the
// data directory, so that it survives the loss of that directory. It records that this host has taken part in
// a bootstrap from a host list. Unlike a discovery service, a host list cannot remember that.
const fallbackSuffix = ".elastic-etcd-founder.json"

// fallbackPath returns the directory and the name of the fallback copy. Both are "" if the data directory
// has no parent.
func fallbackPath(dataDir string) (dir, name string) {
	path, err := filepath.Abs(dataDir)
	if err != nil || path == filepath.Dir(path) {
		return "", ""
	}
	return filepath.Dir(path), filepath.Base(path) + fallbackSuffix
}

// MarkInitialMember writes the fallback copy of the bootstrap record next to the data directory. It records the
// token and the member ID with which this host bootstraps. Call it when etcd is about to start: if the bootstrap record
// is missing, the copy is read as a spent record, which means that etcd may have run here.
func MarkInitialMember(dataDir string, r joiner.BootstrapRecord) error {
	dir, name := fallbackPath(dataDir)
	if dir == "" {
		return nil
	}
	root, err := openDir(dir)
	if err != nil {
		return wrap("write fallback copy of the bootstrap record", err)
	}
	defer root.Close()
	spent := joiner.BootstrapRecord{Token: r.Token, MemberID: r.MemberID, Spent: true}
	return wrap("write fallback copy of the bootstrap record", writeJSON(root, name, spent))
}

// readFallback returns the fallback copy as a spent record, or nil if it cannot be read.
func readFallback(dataDir string) *joiner.BootstrapRecord {
	dir, name := fallbackPath(dataDir)
	if dir == "" {
		return nil
	}

	root, err := openDir(dir)
	if err != nil {
		return nil // the parent directory may be missing too
	}
	defer root.Close()

	b, err := readFile(root, name)
	if err != nil {
		return nil
	}

	var r joiner.BootstrapRecord
	if json.Unmarshal(b, &r) != nil {
		return nil
	}

	return &joiner.BootstrapRecord{Token: r.Token, MemberID: r.MemberID, Spent: true, Mark: filepath.Join(dir, name)}
}
