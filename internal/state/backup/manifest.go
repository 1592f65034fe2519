package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	kindManifest   rollout.Kind = "snapshot"
	manifestFormat              = 1
	manifestSuffix              = ".json"
	maxManifest                 = 16 << 10 // bytes
)

// Manifest describes a snapshot in a bucket. Its signature proves that a host of the cluster wrote the snapshot, which
// the encryption does not, because anyone can encrypt a database to a public key.
//
// It is a stored format, which docs/trust.md specifies.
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
}

// Sign returns the stored form.
func (m Manifest) Sign(keys rollout.Keys) []byte {
	payload, _ := json.Marshal(m) // cannot fail: it has only strings, numbers and a time of this century
	return rollout.Sign(keys, kindManifest, payload)
}

// verifyManifest decodes the manifest of the snapshot with this name. It returns the content even if it cannot be
// verified. A signature for one of the keys is enough, because a snapshot may be older than a secret.
func verifyManifest(keys rollout.Keys, directory, name string, stored []byte) (m Manifest, err error) {
	var envelope struct{ Payload string }
	if json.Unmarshal(stored, &envelope) != nil || json.Unmarshal([]byte(envelope.Payload), &m) != nil {
		return Manifest{}, errors.New("it was not written by elastic-etcd")
	}
	_, err = rollout.Verify(nil, kindManifest, stored)
	for _, id := range keys.IDs() {
		if _, err = rollout.Verify(rollout.Keys{id: keys[id]}, kindManifest, stored); err == nil {
			break
		}
	}
	switch {
	case err != nil:
		return m, err
	case m.Format != manifestFormat:
		return m, fmt.Errorf("it has the format %d, which needs a later release of elastic-etcd", m.Format)
	case m.Name != name:
		return m, errors.New("it was written for another snapshot")
	case m.Directory != directory:
		return m, errors.New("it was written for another bucket or directory")
	}
	return m, nil
}

// objectName returns the name of a snapshot in a bucket: that of its file, with the start of the digest of its header.
// Members that power off together save different files with the same name, which must not overwrite each other.
func objectName(file, headerSHA256 string) string {
	return strings.Replace(file, ".db.age", "-"+headerSHA256[:8]+".db.age", 1)
}
