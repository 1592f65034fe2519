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

// recoveryFile is the record of a recovery, in the directory member/. So it is archived
// with the data, and an older copy of the data has none.
const recoveryFile = "elastic-etcd-recovery.json"

// BeginRecovery records that this host's member becomes the only one of its cluster. The
// next start of etcd under elastic-etcd carries that out. It returns an error if another
// plan is recorded, or if an etcd runs.
func BeginRecovery(dataDir, walDir string, r joiner.RecoveryRecord) error {
	return locking(filepath.Join(dataDir, "member"), "record the recovery", func(root *os.Root) error {
		old, err := loadRecovery(root)
		switch {
		case err != nil:
			return err
		case old != nil && old.Plan == r.Plan:
			return nil
		case old != nil:
			return fmt.Errorf("plan %s is under way", old.Plan)
		}
		if err := notRunning(dataDir, walDir); err != nil {
			return err
		}
		r.CarriedOut = false
		return saveRecovery(root, r)
	})
}

func saveRecovery(root *os.Root, r joiner.RecoveryRecord) error {
	r.Listed = nil
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return writeFile(root, recoveryFile, append(b, '\n'))
}

// notRunning returns ErrRunning if an etcd uses the data. It reads only the first bytes of that.
func notRunning(dataDir, walDir string) error {
	p, err := openPlace(dataDir, walDir)
	if err != nil {
		return err
	}
	defer p.close()
	segments, err := p.segments()
	if err != nil {
		return err
	}
	d, err := p.readWAL(segments)
	if err == nil && (d.Running || p.dbLocked()) {
		return ErrRunning
	}
	return err
}

// inspected returns the state of the data, and its members if no etcd runs.
func inspected(dataDir, walDir string) (joiner.Disk, roster, error) {
	p, err := openPlace(dataDir, walDir)
	if err != nil {
		return joiner.Disk{}, roster{}, err
	}
	defer p.close()
	var r Reader
	d, err := r.read(p)
	return d, r.found.who, err
}

// EndRecovery removes the record of a plan. It does nothing if that has none.
func EndRecovery(dataDir, plan string) error {
	return endRecovery(dataDir, plan, func(joiner.RecoveryRecord) error { return nil })
}

// GiveUpRecovery is EndRecovery for a plan that has not been carried out. If MakeAlone has
// done that meanwhile, it returns ErrCarriedOut, and the record stays.
func GiveUpRecovery(dataDir, walDir, plan string) error {
	return endRecovery(dataDir, plan, func(r joiner.RecoveryRecord) error {
		if r.CarriedOut {
			return ErrCarriedOut
		}
		// A crash may have come before the record said so.
		d, found, err := inspected(dataDir, walDir)
		listed := func(id joiner.ID) bool { return slices.Contains(found.others(d.MemberID), id) }
		if err == nil && d.State == joiner.DiskData && !d.Running && !slices.ContainsFunc(r.Barred, listed) {
			return ErrCarriedOut
		}
		return err
	})
}

// ErrCarriedOut is the error for a plan that can no longer be given up.
var ErrCarriedOut = errors.New("the plan was carried out meanwhile")

// errGivenUp is the error for a plan that cannot be carried out any more.
var errGivenUp = errors.New("the plan was given up meanwhile")

func endRecovery(dataDir, plan string, check func(joiner.RecoveryRecord) error) error {
	return locking(filepath.Join(dataDir, "member"), "end the recovery", func(root *os.Root) error {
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

// recovery returns the record that belongs to the data, with the members in found.
func recoveryOf(dataDir string, d joiner.Disk, found roster) (*joiner.RecoveryRecord, error) {
	if d.State != joiner.DiskData {
		return nil, nil
	}
	member, err := openDirIfAny(filepath.Join(dataDir, "member"))
	if member == nil {
		return nil, wrap("data dir", err)
	}
	defer member.Close()
	r, err := loadRecovery(member)
	if r != nil && !r.CarriedOut && d.Running {
		// MakeAlone may have the lock of the WAL, not an etcd. Before it ends, it completes the record.
		err = locking(filepath.Join(dataDir, "member"), "read", func(root *os.Root) error {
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

// loadRecovery returns nil if there is no record, or none that BeginRecovery can have
// written.
func loadRecovery(root *os.Root) (*joiner.RecoveryRecord, error) {
	b, err := readFile(root, recoveryFile)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errNoContent) {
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

// others returns all members but one, also those whose removal is not known to be
// committed.
func (r roster) others(self joiner.ID) []joiner.ID {
	var ids []joiner.ID
	for id := range r.members {
		ids = append(ids, id)
	}
	for id := range r.leaving {
		ids = append(ids, id)
	}
	ids = slices.DeleteFunc(ids, func(id joiner.ID) bool { return id == self })
	slices.Sort(ids)
	return slices.Compact(ids)
}
