package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// recoveryFile is the file in member/ that records a recovery. Because it is in member/, it is archived
// with the data, and an older copy of the data does not contain it.
const recoveryFile = "elastic-etcd-recovery.json"

// BeginRecovery records the plan to make this host's member the only member of its cluster. elastic-etcd
// carries out the plan at the next start of etcd. BeginRecovery returns an error if another plan is
// recorded, or if etcd is running.
func BeginRecovery(dataDir, walDir string, r joiner.RecoveryRecord) error {
	return withLock(filepath.Join(dataDir, "member"), "record the recovery", func(root *os.Root) error {
		old, err := loadRecovery(root)
		switch {
		case err != nil:
			return err
		case old != nil && old.Plan == r.Plan:
			return nil
		case old != nil:
			return fmt.Errorf("plan %s is under way", old.Plan)
		}

		if err := checkNotRunning(dataDir, walDir); err != nil {
			return err
		}

		r.CarriedOut = false
		return saveRecovery(root, r)
	})
}

func saveRecovery(root *os.Root, r joiner.RecoveryRecord) error {
	r.Listed = nil
	return writeJSON(root, recoveryFile, r)
}

// checkNotRunning returns ErrRunning if an etcd is using the data. It reads only the first bytes of each WAL
// segment.
func checkNotRunning(dataDir, walDir string) error {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return err
	}
	defer p.close()

	segments, err := p.segments()
	if err != nil {
		return err
	}

	d, err := p.readWAL(segments)
	if err != nil {
		return err
	}

	if d.Running || p.dbLocked() {
		return ErrRunning
	}

	return nil
}

// inspectDirs returns the state of the data, and its members if no etcd runs.
func inspectDirs(dataDir, walDir string) (joiner.Disk, membership, error) {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return joiner.Disk{}, membership{}, err
	}
	defer p.close()
	var r Reader
	d, err := r.read(p)
	return d, r.result.members, err
}

// EndRecovery removes the recovery record of a plan. It does nothing if that plan is not recorded.
func EndRecovery(dataDir, plan string) error {
	return endRecovery(dataDir, plan, func(joiner.RecoveryRecord) error { return nil })
}

// GiveUpRecovery cancels a plan that has not been carried out, by removing its record. If MakeAlone has
// carried it out in the meantime, GiveUpRecovery keeps the record and returns ErrCarriedOut.
func GiveUpRecovery(dataDir, walDir, plan string) error {
	return endRecovery(dataDir, plan, func(r joiner.RecoveryRecord) error {
		if r.CarriedOut {
			return ErrCarriedOut
		}
		// MakeAlone may have crashed after it changed the data, but before it updated the record.
		d, found, err := inspectDirs(dataDir, walDir)
		listed := func(id joiner.ID) bool { return slices.Contains(found.others(d.MemberID), id) }
		if err == nil && d.State == joiner.DiskData && !d.Running && !slices.ContainsFunc(r.Barred, listed) {
			return ErrCarriedOut
		}
		return err
	})
}

// ErrCarriedOut is the error for a recovery plan that can no longer be cancelled, because it has been
// carried out.
var ErrCarriedOut = errors.New("the plan was carried out meanwhile")

// errCancelled is the error for a recovery plan that can no longer be carried out, because it has been
// cancelled.
var errCancelled = errors.New("the plan was given up meanwhile")

func endRecovery(dataDir, plan string, check func(joiner.RecoveryRecord) error) error {
	return withLock(filepath.Join(dataDir, "member"), "end the recovery", func(root *os.Root) error {
		r, err := loadRecovery(root)
		if err != nil || r == nil || r.Plan != plan {
			return err
		}
		if err := check(*r); err != nil {
			return err
		}
		return remove(root, recoveryFile)
	})
}

// recoveryOf returns the recovery record that belongs to the data d, or nil. Unless etcd is running, it sets
// the record's Listed field to the members that the data lists (found), except for d's own member.
func recoveryOf(dataDir string, d joiner.Disk, found membership) (*joiner.RecoveryRecord, error) {
	if d.State != joiner.DiskData {
		return nil, nil
	}

	member, err := openDirIfAny(filepath.Join(dataDir, "member"))
	if member == nil {
		return nil, wrap("data directory", err)
	}
	defer member.Close()

	r, err := loadRecovery(member)
	if r != nil && !r.CarriedOut && d.Running {
		// The WAL may be locked by MakeAlone rather than by etcd. MakeAlone updates the record before it
		// releases the directory lock, so wait for that lock and read again.
		err = withLock(filepath.Join(dataDir, "member"), "read", func(root *os.Root) error {
			r, err = loadRecovery(root)
			return err
		})
	}

	if r == nil || r.Cluster != d.ClusterID || r.Member != d.MemberID {
		return nil, wrap("record of a recovery", err)
	}

	if d.Running {
		return r, wrap("record of a recovery", err)
	}

	r.Listed = found.others(d.MemberID)
	return r, nil
}

// loadRecovery reads the recovery record. It returns nil if there is none, or if BeginRecovery cannot have
// written the file.
func loadRecovery(root *os.Root) (*joiner.RecoveryRecord, error) {
	b, err := readFile(root, recoveryFile)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errNotOurFile) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var r joiner.RecoveryRecord
	if json.Unmarshal(b, &r) != nil || r.Plan == "" {
		return nil, nil
	}
	return &r, nil
}

// others returns all members except self, including those whose removal is not known to be committed.
func (ms membership) others(self joiner.ID) []joiner.ID {
	var ids []joiner.ID
	for id := range ms.members {
		ids = append(ids, id)
	}
	for id := range ms.removalPending {
		ids = append(ids, id)
	}
	ids = slices.DeleteFunc(ids, func(id joiner.ID) bool { return id == self })
	slices.Sort(ids)
	return slices.Compact(ids)
}
