package statedir

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// ClusterSettings is the path of a host's copy of the cluster's settings. It is "" on a host that keeps none. The generator
// reads that file too.
type ClusterSettings string

// ClusterSettingsOf returns the copy for a unit, below a root directory.
func ClusterSettingsOf(root, unit string) ClusterSettings {
	return ClusterSettings(filepath.Join("/", root, Dir, unit+".settings"))
}

// Read returns the zero value if there is no copy, and also with an error.
func (f ClusterSettings) Read() (clusterconf.Copy, error) {
	c, err := atomicfile.ReadJSON[clusterconf.Copy](string(f))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return c, err
}

// Save replaces the copy, or removes it for the zero value. It decrypts the keys for the bucket into CredentialsFile.
func (f ClusterSettings) Save(c clusterconf.Copy, keys signed.Keys) error {
	if err := f.saveCredentials(c.Values[clusterconf.BucketCredentials], keys); err != nil {
		return err
	}
	if !c.Exists() {
		return atomicfile.Remove(string(f))
	}
	return atomicfile.WriteJSON(string(f), c, publicMode)
}

// CredentialsFile returns the path of the cluster's keys for the bucket, in the format of ~/.aws/credentials.
func (f ClusterSettings) CredentialsFile() string { return string(f) + "-credentials" }

func (f ClusterSettings) saveCredentials(encrypted string, keys signed.Keys) error {
	c, err := clusterconf.DecryptCredentials(keys, encrypted)
	if err != nil { // without usable keys, uploads fail and are reported, and the other settings still apply
		return atomicfile.Remove(f.CredentialsFile())
	}
	_, err = atomicfile.Write(f.CredentialsFile(), []byte(c.File()), privateMode)
	return err
}

func (f ClusterSettings) pendingFile() string { return string(f) + "-pending" }

// SetPending makes the next start of etcd use these values instead of the copy's. That start calls ClearPending, so values
// with which etcd fails are used only once.
func (f ClusterSettings) SetPending(v clusterconf.Values) error {
	return atomicfile.WriteJSON(f.pendingFile(), v, publicMode)
}

// Pending returns the values of SetPending, or nil if there are none.
func (f ClusterSettings) Pending() clusterconf.Values {
	v, _ := atomicfile.ReadJSON[clusterconf.Values](f.pendingFile()) // the copy is a safe substitute
	return v
}

// ClearPending undoes SetPending.
func (f ClusterSettings) ClearPending() error {
	if f == "" {
		return nil
	}
	return atomicfile.Remove(f.pendingFile())
}

func (f ClusterSettings) inheritedFile() string { return string(f) + "-inherited" }

// Inherited returns what the host has inherited. It returns the zero value if there is nothing, and also with an error.
func (f ClusterSettings) Inherited() (clusterconf.Inheritance, error) {
	if f == "" {
		return clusterconf.Inheritance{}, nil
	}

	i, err := atomicfile.ReadJSON[clusterconf.Inheritance](f.inheritedFile())
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return i, err
}

// SaveInherited replaces what the host has inherited.
func (f ClusterSettings) SaveInherited(i clusterconf.Inheritance) error {
	switch {
	case f == "":
		return nil
	case i.IsEmpty() && !i.Due:
		return atomicfile.Remove(f.inheritedFile())
	}
	return atomicfile.WriteJSON(f.inheritedFile(), i, publicMode)
}

// Disinherit removes the inherited settings that these values replace or, if they are empty, unset.
func (f ClusterSettings) Disinherit(above clusterconf.Values) error {
	before, _ := f.Inherited() // a damaged file sets nothing
	after := before.Below(above)
	if len(after.Names()) == len(before.Below(nil).Names()) {
		return nil
	}
	return f.SaveInherited(after)
}

func (f ClusterSettings) restartedFile() string { return string(f) + "-restarted" }

// quotaRestart records that maintain has restarted a full member for a generation of the settings.
type quotaRestart struct {
	clusterconf.Record      // without values
	Failures           int  `json:"failures,omitempty"`
	HasFailed          bool `json:"failed,omitempty"` // the last one
}

// maxRestartFailures keeps a member that cannot start with a quota from being stopped every minute.
const maxRestartFailures = 3

func (f ClusterSettings) lastRestart(r clusterconf.Record) (_ quotaRestart, found bool) {
	last, err := atomicfile.ReadJSON[quotaRestart](f.restartedFile())
	if err != nil || last.Cluster != r.Cluster || last.Generation != r.Generation {
		return quotaRestart{Record: clusterconf.Record{Cluster: r.Cluster, Generation: r.Generation}}, false
	}
	return last, true
}

// MarkRestarted records that maintain is about to restart a full member for this generation of the settings.
func (f ClusterSettings) MarkRestarted(r clusterconf.Record) error {
	last, _ := f.lastRestart(r)
	last.HasFailed = false
	return atomicfile.WriteJSON(f.restartedFile(), last, publicMode)
}

// MarkFailed records that this restart has failed. It does nothing unless MarkRestarted has preceded it.
func (f ClusterSettings) MarkFailed(r clusterconf.Record) error {
	last, found := f.lastRestart(r)
	if !found || last.HasFailed {
		return nil
	}

	last.HasFailed = true
	last.Failures++
	return atomicfile.WriteJSON(f.restartedFile(), last, publicMode)
}

// HasRestarted reports whether no further restart is due for this generation.
func (f ClusterSettings) HasRestarted(r clusterconf.Record) bool {
	last, found := f.lastRestart(r)
	isRepeated := last.HasFailed && last.Failures < maxRestartFailures
	return found && !isRepeated
}
