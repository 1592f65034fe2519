package backup

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// ManifestSuffix follows the name of a snapshot in that of its manifest.
var ManifestSuffix = records.Manifest.Name

// ManifestFormat is the version of the stored format.
const ManifestFormat = 1

// Manifest describes a snapshot. In a bucket, its signature proves that a host of the cluster wrote the snapshot, which
// the encryption does not, because anyone can encrypt a database to a public key. In a directory, that of a daily snapshot
// is hidden, optional and not signed, and has no digests.
//
// It is a stored format, which docs/internals/trust.md specifies.
type Manifest struct {
	Format int `json:"format"`
	// Directory is the URL without its query. It keeps clusters that share a secret from accepting each other's snapshots.
	Directory    string    `json:"directory"`
	Name         string    `json:"name"`
	Size         int64     `json:"size"`
	SHA256       string    `json:"sha256"`
	HeaderSHA256 string    `json:"header_sha256"` // of the age header
	Cluster      joiner.ID `json:"cluster"`
	// Origin is the cluster that the token bootstrapped. It differs from Cluster after a restore in a group, and is zero
	// if the host that uploaded the snapshot could not tell.
	Origin   joiner.ID      `json:"origin,omitzero"`
	Revision int64          `json:"revision"`
	Time     time.Time      `json:"time"`
	Etcd     joiner.Version `json:"etcd"`   // the oldest version that can have written it
	Quorum   bool           `json:"quorum"` // without one, the member may have lacked the latest writes

	Timeline snapcatalog.Timeline `json:"timeline,omitzero"`
	Members  []string             `json:"members,omitempty"` // their names, by which an operator recognizes the cluster
	Corrupt  bool                 `json:"corrupt,omitempty"` // the member had the alarm CORRUPT
	Oldest   int64                `json:"oldest,omitempty"`  // the lowest revision that compaction had left
	// AuthRevision rises with each change of a user or a role. It is zero if it is unknown.
	AuthRevision uint64 `json:"auth_revision,omitempty"`
	HasAuth      bool   `json:"auth,omitempty"` // may be absent although auth was on
	// HasOlderUsers means that the users or roles of a frequent snapshot have changed since. That raises no revision, so no
	// segment may show it.
	HasOlderUsers bool `json:"older_users,omitempty"`
	// Recipients is the result of snapfile.Abbreviate. It may be absent although the file is encrypted.
	Recipients []string `json:"recipients,omitempty"`

	// SavedBy is the member whose host has saved a file outside of the ring, or zero.
	SavedBy joiner.ID `json:"saved_by,omitzero"`
	// Kind is empty for a frequent snapshot, and for one that was uploaded without a file.
	Kind snapcatalog.Kind `json:"kind,omitempty"`

	// Only a frequent snapshot has the following. Its Revision was read just before it began, so it may contain a few more.
	Checkpoints snapcatalog.Checkpoints `json:"checkpoints,omitempty"`
	Confirmed   time.Time               `json:"confirmed,omitzero"`     // the last time at which it, with its changes, had the cluster's data
	AuthChanged int64                   `json:"auth_changed,omitempty"` // the revision of the first snapshot after the last change of users
	Fingerprint string                  `json:"fingerprint,omitempty"`  // see frequent.DatabaseState

	// Only a frequent snapshot that changes may follow has the following. They may be absent.
	//
	// Basis is a hash of what no changes can bridge: the version, the recipients and the secrets. Conditions is a hash of all
	// that needs a new snapshot, which also includes the users, the members and the alarm NOSPACE. LastChange is a keyed hash
	// of the changes of Revision. ChangesUntil shows a reader that segments are missing.
	Basis        string `json:"basis,omitempty"`
	Conditions   string `json:"conditions,omitempty"`
	LastChange   string `json:"last_change,omitempty"`
	ChangesUntil int64  `json:"changes_until,omitempty"`
}

// IsFrequent reports whether the snapshot is in a ring.
func (m Manifest) IsFrequent() bool { return len(m.Checkpoints) > 0 }

// NeedsOtherKey reports whether the snapshot is known to be encrypted for none of these abbreviated keys.
func (m Manifest) NeedsOtherKey(recipients []string) bool {
	isShared := slices.ContainsFunc(m.Recipients, func(key string) bool { return slices.Contains(recipients, key) })
	return len(m.Recipients) > 0 && len(recipients) > 0 && !isShared
}

// ChainStart returns what snapring.Follow needs to know.
func (m Manifest) ChainStart() snapring.Slot {
	return snapring.Slot{Revision: m.Revision, Fingerprint: m.Fingerprint, Basis: m.Basis}
}

// SetDigest describes the file that was written.
func (m *Manifest) SetDigest(d snapfile.Digest) {
	m.Size = d.Size
	m.SHA256 = d.SHA256
	m.HeaderSHA256 = d.HeaderSHA256
}

// Sign returns the stored form.
func (m Manifest) Sign(keys signed.Keys) []byte {
	return signed.SignJSON(keys, records.Manifest.Kind, m)
}

// verifyManifest decodes the manifest of the snapshot with this name. It returns the content even if it cannot be verified.
func verifyManifest(keys signed.Keys, name string, stored []byte) (Manifest, error) {
	m, err := records.Verify[Manifest](keys, records.Manifest, stored)
	switch {
	case err != nil:
		return m, err
	case m.Format != ManifestFormat:
		return m, fmt.Errorf("it has the format %d, which needs a later release of elastic-etcd", m.Format)
	case m.Name != name:
		return m, errors.New("it was written for another snapshot")
	}
	return m, nil
}

func isOfOtherSecret(err error) bool {
	e, is := errors.AsType[*signed.SignatureError](err)
	return is && len(e.Signers) > 0 && !slices.Contains(e.Signers, e.MissingSecret)
}

// belongsIn reports whether a manifest that was signed for a directory is at home in a store. The name of a token is
// random, so its snapshots are at home below that name in any bucket, as in a replica.
func belongsIn(s Store, directory string) bool {
	here := s.SignedAs()
	isSameToken := tokenOf(here) != "" && tokenOf(here) == tokenOf(directory)
	return !s.NeedsSignature() || here == directory || isSameToken
}

// tokenOf returns the name of the token to which a directory of snapshots belongs, or "".
func tokenOf(directory string) string {
	if name := path.Base(path.Dir(directory)); buckettoken.SizeOf(name) > 0 {
		return name
	}
	return ""
}

// hiddenManifest returns the name of the manifest of a file in a directory, or "" if the file is no snapshot. The name
// stays the same if the program of --run compresses the file.
func hiddenManifest(file string) string {
	if n, isSnapshot := snapfile.ParseName(file); isSnapshot {
		return "." + n.String() + ManifestSuffix
	}
	return ""
}

// objectName returns the name of a snapshot in a bucket: that of its file, with the start of the digest of its header.
// Members that power off together save different files with the same name, which must not overwrite each other.
func objectName(file, headerSHA256 string) string {
	return strings.Replace(file, ".db.age", "-"+headerSHA256[:8]+".db.age", 1)
}
