package etcdbin

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Record is the stored format of the file that records which etcd a host runs. If the file does not exist, the
// unit runs its own program, regardless of which packages are installed.
type Record struct {
	// InUse says that the unit runs the etcd packages. Otherwise it runs its own program, unless that program is
	// unsuitable.
	InUse bool `json:"in_use"`
	// Minor is the minor version of the last start. During an upgrade it is the old version.
	Minor         joiner.Version `json:"minor,omitzero"`
	BootstrapWith joiner.Version `json:"founds,omitzero"` // the minor version that setup has requested for bootstrapping a cluster
	Upgrade       *Upgrade       `json:"upgrade,omitempty"`
}

// Upgrade describes an upgrade in progress. The rest of the record stays unchanged, so that the upgrade can be
// rolled back.
type Upgrade struct {
	To    joiner.Version `json:"to"`
	Tried bool           `json:"tried,omitempty"`       // the new etcd was started
	Tx    uint64         `json:"transaction,omitempty"` // the ID of the last database transaction before that start
}

// neverStarted reports whether no attempt has been made to start the new etcd.
func (u *Upgrade) neverStarted() bool { return !u.Tried && u.Tx == 0 }

// Host gives access to the etcd packages and to the record of one unit.
type Host struct {
	Dir, File string
	// SystemEtcds are the paths at which the distribution or the administrator may have installed an etcd.
	SystemEtcds []string
}

// Of returns the Host of a unit, below a root directory.
func Of(root, unit string) Host {
	return Host{
		Dir:         filepath.Join("/", root, Dir),
		File:        statedir.EtcdRecord(root, unit),
		SystemEtcds: []string{filepath.Join("/", root, "usr/local/bin/etcd"), filepath.Join("/", root, "usr/bin/etcd")},
	}
}

// Installed returns the packages of this host, the oldest first.
func (h Host) Installed() []Package { return Installed(h.Dir) }

// Read returns the record, and whether it exists. If the file exists but cannot be read, Read assumes only that
// the packages are in use. The data and the cluster then determine which package is chosen.
func (h Host) Read() (r Record, exists bool) {
	r, err := atomicfile.ReadJSON[Record](h.File)
	if errors.Is(err, fs.ErrNotExist) {
		return Record{}, false
	}
	if err != nil {
		_, err := os.Lstat(h.File) // this user may be unable to look into the directory
		return Record{InUse: err == nil}, err == nil
	}
	return r, true
}

// InUse reports whether the unit runs the packages.
func (h Host) InUse() bool {
	r, _ := h.Read()
	return r.InUse || r.Upgrade != nil
}

// Use makes the unit run the packages from its next start on. If the host bootstraps a cluster, it uses the minor
// version bootstrapWith, or the newest version if that is zero.
func (h Host) Use(bootstrapWith joiner.Version) error {
	r, _ := h.Read()
	r.InUse = true
	r.BootstrapWith = bootstrapWith
	return h.write(r)
}

// Allow lets a unit switch to the packages in two cases: if its own program is too old for its cluster or its
// data, or if it bootstraps a cluster and its own program does not have the minor version bootstrapWith.
func (h Host) Allow(bootstrapWith joiner.Version) error {
	r, _ := h.Read()
	r.BootstrapWith = bootstrapWith
	return h.write(r)
}

// Forget removes the record, so that the unit runs its own program.
func (h Host) Forget() error {
	return atomicfile.Remove(h.File)
}

// BeginUpgrade records both minor versions, so that the next start uses the package for version to. The parameter
// from is the version that is running, either from a package or as the unit's own program. The two versions may be
// equal.
func (h Host) BeginUpgrade(from, to joiner.Version) error {
	r, _ := h.Read()
	begun := Upgrade{To: to}
	switch earlier := r.Upgrade; {
	case earlier == nil:
	case earlier.To == to:
		begun.Tx = earlier.Tx
		if earlier.Tried && from == to && r.Minor != to { // the host has left the old version, and cannot roll back to it
			r.InUse = true
		}
	case earlier.To == from && earlier.Tried: // the earlier upgrade succeeded, but was never marked as finished
		r.InUse = true
	}

	r.Minor = from
	r.Upgrade = &begun
	return h.write(r)
}

// FinishUpgrade removes the old version from the record, once version to is running. It fails if the last start
// used a different version.
func (h Host) FinishUpgrade(to joiner.Version) error {
	r, _ := h.Read()
	switch {
	case r.Upgrade != nil && r.Upgrade.To == to && r.Upgrade.Tried:
		return h.write(Record{InUse: true, Minor: to, BootstrapWith: r.BootstrapWith})
	case r.Upgrade == nil && r.InUse && r.Minor == to:
		return nil
	}
	return fmt.Errorf("the last start of etcd did not use the package %s", PackageName(to))
}

// AbandonUpgrade makes the next start use the old etcd. CheckRollback says whether that is safe.
func (h Host) AbandonUpgrade() error {
	r, _ := h.Read()
	switch {
	case r.Upgrade == nil:
		return nil
	case !r.InUse:
		return h.Forget()
	}
	r.Upgrade = nil
	return h.write(r)
}

// MayHaveOpenedData reports whether the new etcd of an unfinished upgrade may have opened the data. Every etcd commits a
// transaction to its database before it writes anything else, so an unchanged transaction ID proves that the data is
// unchanged.
func (h Host) MayHaveOpenedData(dataDir string) bool {
	r, _ := h.Read()
	u := r.Upgrade
	if u == nil || u.neverStarted() {
		return false
	}
	return u.Tx == 0 || u.Tx != datadir.Transaction(dataDir)
}

// RecordStart records that the unit is starting the etcd that Choose has returned, with this data directory.
func (h Host) RecordStart(p Package, dataDir string) error {
	r, _ := h.Read()
	switch u := r.Upgrade; {
	case p.Etcd == "":
		return h.AbandonUpgrade()
	case u == nil || u.To != p.Minor:
		return h.write(Record{InUse: true, Minor: p.Minor, BootstrapWith: r.BootstrapWith})
	case u.neverStarted():
		u.Tx = datadir.Transaction(dataDir)
	}
	r.Upgrade.Tried = true
	return h.write(r)
}

func (h Host) write(r Record) error {
	return atomicfile.WriteJSON(h.File, r, 0o644)
}

// FailedUpgrade describes an upgrade of this host in which the new etcd does not start.
type FailedUpgrade struct {
	From          joiner.Version
	HasOpenedData bool            // see Host.MayHaveOpenedData
	Self          joiner.ID       // this host's member
	Cluster       *joiner.Cluster // the state that a quorum has just confirmed; nil if there is no quorum
}

// CheckRollback returns nil if the host can safely roll back to its old etcd, and otherwise the reason why it cannot.
//
// If the new etcd has not opened the data, the data is still as the old etcd left it. Otherwise the cluster must
// still have the old version, and must be certain to keep it. etcd raises the cluster version as soon as all
// members run the new minor version, and an older etcd crashes on the log entry that records this change.
func CheckRollback(f FailedUpgrade) error {
	keepsOldVersion := func(m joiner.Member) bool {
		return m.ID != f.Self && !m.Learner && m.Health.Reached != "" && m.Version == f.From
	}

	const opened = "the new etcd has opened the data"
	switch {
	case !f.HasOpenedData:
		return nil
	case f.Cluster == nil:
		return fmt.Errorf("%s, and no quorum confirms that the cluster still has version %s", opened, f.From)
	case f.Cluster.Version != f.From:
		return fmt.Errorf("%s, and the cluster has version %s, not %s", opened, f.Cluster.Version, f.From)
	case !slices.ContainsFunc(f.Cluster.Members, keepsOldVersion):
		return fmt.Errorf("%s, and no other voter runs etcd %s, so the cluster version may be raised at any time", opened, f.From)
	}

	return nil
}
