package statedir

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// ClusterSettings is the path of a host's copy of the cluster's settings, which are those that "config set" stores once
// for all hosts. It is "" on a host that keeps none. The generator reads that file too.
//
// The files next to it, with a suffix, have the keys for the bucket, the values for a single start (pending), the
// settings that the host took over from the other members when it was new (inherited), and the last quotaRestart.
type ClusterSettings string

// ClusterSettingsOf returns the copy for a unit, below a root directory.
func ClusterSettingsOf(root, unit string) ClusterSettings {
	return ClusterSettings(filepath.Join("/", root, Dir, unit+".settings"))
}

// Read returns the zero value if there is no copy, and also with an error.
func (s ClusterSettings) Read() (clusterconf.Copy, error) {
	c, err := atomicfile.ReadJSON[clusterconf.Copy](string(s))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return c, err
}

// Save replaces the copy, or removes it for the zero value. It decrypts the keys for the bucket into CredentialsFile.
func (s ClusterSettings) Save(c clusterconf.Copy, keys signed.Keys) error {
	if err := s.saveCredentials(c.Values[clusterconf.BucketCredentials], keys); err != nil {
		return err
	}
	if !c.Exists() {
		return atomicfile.Remove(string(s))
	}
	return atomicfile.WriteJSON(string(s), c, publicMode)
}

// CredentialsFile returns the path of the cluster's keys for the bucket, in the format of ~/.aws/credentials.
func (s ClusterSettings) CredentialsFile() string { return string(s) + "-credentials" }

func (s ClusterSettings) saveCredentials(encrypted string, keys signed.Keys) error {
	c, err := clusterconf.DecryptCredentials(keys, encrypted)
	if err != nil { // without usable keys, uploads fail and are reported, and the other settings still apply
		return atomicfile.Remove(s.CredentialsFile())
	}
	_, err = atomicfile.Write(s.CredentialsFile(), []byte(c.File()), privateMode)
	return err
}

func (s ClusterSettings) pendingFile() string { return string(s) + "-pending" }

// SetPending makes the next start of etcd use these values instead of the copy's. That start calls ClearPending, so values
// with which etcd fails are used only once.
func (s ClusterSettings) SetPending(v clusterconf.Values) error {
	return atomicfile.WriteJSON(s.pendingFile(), v, publicMode)
}

// Pending returns the values of SetPending, or nil if there are none.
func (s ClusterSettings) Pending() clusterconf.Values {
	v, _ := atomicfile.ReadJSON[clusterconf.Values](s.pendingFile()) // the copy is a safe substitute
	return v
}

// ClearPending undoes SetPending.
func (s ClusterSettings) ClearPending() error {
	if s == "" {
		return nil
	}
	return atomicfile.Remove(s.pendingFile())
}

func (s ClusterSettings) inheritedFile() string { return string(s) + "-inherited" }

// Inherited returns what the host has inherited. It returns the zero value if there is nothing, and also with an error.
func (s ClusterSettings) Inherited() (clusterconf.Inheritance, error) {
	if s == "" {
		return clusterconf.Inheritance{}, nil
	}

	i, err := atomicfile.ReadJSON[clusterconf.Inheritance](s.inheritedFile())
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return i, err
}

// SaveInherited replaces what the host has inherited.
func (s ClusterSettings) SaveInherited(i clusterconf.Inheritance) error {
	switch {
	case s == "":
		return nil
	case i.IsEmpty() && !i.Due:
		return atomicfile.Remove(s.inheritedFile())
	}
	return atomicfile.WriteJSON(s.inheritedFile(), i, publicMode)
}

// Disinherit removes the inherited settings that these values replace or, if they are empty, unset.
func (s ClusterSettings) Disinherit(above clusterconf.Values) error {
	before, _ := s.Inherited() // a damaged file sets nothing
	after := before.Below(above)
	if len(after.Names()) == len(before.Below(nil).Names()) {
		return nil
	}
	return s.SaveInherited(after)
}

func (s ClusterSettings) restartedFile() string { return string(s) + "-restarted" }

// quotaRestart records that maintain has restarted a member whose database is full, to give it the quota of the
// cluster's settings. It applies to one generation, which is the number that each change of those settings raises.
type quotaRestart struct {
	clusterconf.Record      // without values
	Failures           int  `json:"failures,omitempty"`
	HasFailed          bool `json:"failed,omitempty"` // the last one
}

// maxRestartFailures keeps a member that cannot start with a quota from being stopped every minute.
const maxRestartFailures = 3

func (s ClusterSettings) lastRestart(r clusterconf.Record) (_ quotaRestart, found bool) {
	last, err := atomicfile.ReadJSON[quotaRestart](s.restartedFile())
	if err != nil || last.Cluster != r.Cluster || last.Generation != r.Generation {
		return quotaRestart{Cluster: r.Cluster, Generation: r.Generation}, false
	}
	return last, true
}

// MarkRestarted records that maintain is about to restart a full member for this generation of the settings.
func (s ClusterSettings) MarkRestarted(r clusterconf.Record) error {
	last, _ := s.lastRestart(r)
	last.HasFailed = false
	return atomicfile.WriteJSON(s.restartedFile(), last, publicMode)
}

// MarkFailed records that this restart has failed. It does nothing unless MarkRestarted has preceded it.
func (s ClusterSettings) MarkFailed(r clusterconf.Record) error {
	last, found := s.lastRestart(r)
	if !found || last.HasFailed {
		return nil
	}

	last.HasFailed = true
	last.Failures++
	return atomicfile.WriteJSON(s.restartedFile(), last, publicMode)
}

// HasRestarted reports whether no further restart is due for this generation.
func (s ClusterSettings) HasRestarted(r clusterconf.Record) bool {
	last, found := s.lastRestart(r)
	isRepeated := last.HasFailed && last.Failures < maxRestartFailures
	return found && !isRepeated
}
