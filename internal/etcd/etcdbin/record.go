package etcdbin

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Record is the stored format of what a host remembers of its etcd. Without the file, the unit runs
// its own program, whatever is installed.
type Record struct {
	// InUse says that the unit runs the packages. Otherwise it runs its own program, unless that does not fit.
	InUse bool `json:"in_use"`
	// Minor is that of the last start. During an upgrade it is the old one.
	Minor   joiner.Version `json:"minor,omitzero"`
	Founds  joiner.Version `json:"founds,omitzero"` // the minor that setup has named for a new cluster
	Upgrade *Upgrade       `json:"upgrade,omitempty"`
}

// Upgrade is one that has begun. The rest of the record stays as it was, and so is the way back.
type Upgrade struct {
	To    joiner.Version `json:"to"`
	Tried bool           `json:"tried,omitempty"`       // the new etcd was started
	Tx    uint64         `json:"transaction,omitempty"` // the last one of the database before that
}

// Host is the packages and the record of one unit.
type Host struct {
	Dir, File string
	// SystemEtcds are the places of an etcd that the distribution or the administrator has installed.
	SystemEtcds []string
}

// Of returns the Host of a unit, below a root directory.
func Of(root, unit string) Host {
	return Host{
		Dir: filepath.Join("/", root, Dir), File: statedir.EtcdRecord(root, unit),
		SystemEtcds: []string{filepath.Join("/", root, "usr/local/bin/etcd"), filepath.Join("/", root, "usr/bin/etcd")},
	}
}

// Installed returns the packages of this host, the oldest first.
func (h Host) Installed() []Package { return Installed(h.Dir) }

// Read returns the record, and whether there is one. A file that cannot be read says that the packages
// are in use, and no more: the data and the cluster then show which one fits.
func (h Host) Read() (r Record, exists bool) {
	text, err := boundedfile.Read(h.File)
	if errors.Is(err, fs.ErrNotExist) {
		return Record{}, false
	}
	if err != nil || json.Unmarshal(text, &r) != nil {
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

// Use makes the unit run the packages from its next start on. If it founds a cluster, it takes the
// minor founds, or the newest if that is zero.
func (h Host) Use(founds joiner.Version) error {
	r, _ := h.Read()
	r.InUse, r.Founds = true, founds
	return h.write(r)
}

// Allow lets a unit take the packages if its own program is too old for its cluster or its data, or
// if it founds a cluster and has another minor than founds.
func (h Host) Allow(founds joiner.Version) error {
	r, _ := h.Read()
	r.Founds = founds
	return h.write(r)
}

// Forget removes the record, so that the unit runs its own program.
func (h Host) Forget() error {
	if err := os.Remove(h.File); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// BeginUpgrade records both minors, so that the next start takes the package of to. from is the minor
// that runs, which may be the unit's own program, and may be the same as to.
func (h Host) BeginUpgrade(from, to joiner.Version) error {
	r, _ := h.Read()
	begun := Upgrade{To: to}
	switch earlier := r.Upgrade; {
	case earlier == nil:
	case earlier.To == to:
		begun.Tx = earlier.Tx
		if earlier.Tried && from == to && r.Minor != to { // the old minor is left behind, and is no way back
			r.InUse = true
		}
	case earlier.To == from && earlier.Tried: // it succeeded, and nobody finished it
		r.InUse = true
	}
	r.Minor, r.Upgrade = from, &begun
	return h.write(r)
}

// FinishUpgrade forgets the old minor, once the etcd of to runs. It fails if the last start took another.
func (h Host) FinishUpgrade(to joiner.Version) error {
	r, _ := h.Read()
	switch {
	case r.Upgrade != nil && r.Upgrade.To == to && r.Upgrade.Tried:
		return h.write(Record{InUse: true, Minor: to, Founds: r.Founds})
	case r.Upgrade == nil && r.InUse && r.Minor == to:
		return nil
	}
	return fmt.Errorf("the last start of etcd did not take the package %s", PackageName(to))
}

// AbandonUpgrade makes the next start take the old etcd. WayBack says whether it may.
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

// Opened reports whether the new etcd of an unfinished upgrade may have opened the data. Every etcd
// commits a transaction to its database before it writes anything else.
func (h Host) Opened(dataDir string) bool {
	r, _ := h.Read()
	u := r.Upgrade
	if u == nil || (!u.Tried && u.Tx == 0) {
		return false
	}
	return u.Tx == 0 || u.Tx != datadir.Transaction(dataDir)
}

// Started records that the unit starts what Choose has returned, on this data dir.
func (h Host) Started(p Package, dataDir string) error {
	r, _ := h.Read()
	switch u := r.Upgrade; {
	case p.Etcd == "":
		return h.AbandonUpgrade()
	case u == nil || u.To != p.Minor:
		return h.write(Record{InUse: true, Minor: p.Minor, Founds: r.Founds})
	case !u.Tried && u.Tx == 0:
		u.Tx = datadir.Transaction(dataDir)
	}
	r.Upgrade.Tried = true
	return h.write(r)
}

func (h Host) write(r Record) error {
	text, err := json.Marshal(r)
	if err == nil {
		_, err = atomicfile.Write(h.File, append(text, '\n'), 0o644)
	}
	return err
}
