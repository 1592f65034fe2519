package secret

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Revocation is a statement, signed with a secret, that this secret has been dropped. Only a holder of the secret can
// create it, and anybody can verify it. It is a stored format, which docs/internals/trust.md specifies.
type Revocation struct {
	ID string `json:"id"`
	// Key and Signature are empty if a host knows that a secret is dropped, but no longer has that
	// secret. Other hosts do not accept such an entry.
	Key       []byte `json:"key,omitempty"`
	Signature []byte `json:"signature,omitempty"`
}

var revocationDigest = sha256.Sum256([]byte("elastic-etcd 1 dropped"))

// Revocation signs the statement that this secret is dropped.
func (ca *CA) Revocation() Revocation {
	signature, _ := ca.key().Sign(nil, revocationDigest[:], crypto.SHA256) // cannot fail: the key has signed the CA
	return Revocation{ID: ca.ID, Key: ca.publicKey(), Signature: signature}
}

func (ca *CA) publicKey() []byte {
	point, _ := ca.key().PublicKey.Bytes() // cannot fail: the ID is derived from it
	return point
}

func idOf(publicKey []byte) string {
	sum := sha256.Sum256(publicKey)
	return hex.EncodeToString(sum[:4])
}

// HasValidSignature reports whether r has a valid signature from the secret that it names.
func (r Revocation) HasValidSignature() bool {
	key, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), r.Key)
	return err == nil && idOf(r.Key) == r.ID && ecdsa.VerifyASN1(key, revocationDigest[:], r.Signature)
}

// Dropped are the secrets that a cluster has dropped, the oldest first.
type Dropped []Revocation

// IDs returns the IDs of the dropped secrets.
func (d Dropped) IDs() (ids []string) {
	for _, r := range d {
		ids = append(ids, r.ID)
	}
	return ids
}

// HasID reports whether a secret with this ID is dropped.
func (d Dropped) HasID(id string) bool { return slices.Contains(d.IDs(), id) }

// Has reports whether a secret is dropped. It compares the whole key if it can, because an ID is short
// enough that another key with the same ID can be found.
func (d Dropped) Has(ca *CA) bool {
	return slices.ContainsFunc(d, func(r Revocation) bool {
		keyMatches := len(r.Key) == 0 || bytes.Equal(r.Key, ca.publicKey())
		return r.ID == ca.ID && keyMatches
	})
}

// With returns d plus the given entries that are not in it yet. A signed entry replaces one that has only the ID.
func (d Dropped) With(more ...Revocation) Dropped {
	d = slices.Clone(d)
	for _, r := range more {
		i := slices.IndexFunc(d, func(have Revocation) bool {
			keyMatches := len(have.Key) == 0 || len(r.Key) == 0 || bytes.Equal(have.Key, r.Key)
			return have.ID == r.ID && keyMatches
		})
		switch {
		case i < 0:
			d = append(d, r)
		case len(d[i].Key) == 0:
			d[i] = r
		}
	}

	return d
}

// Except returns the secrets that are not dropped.
func (cas CAs) Except(d Dropped) CAs { return filter.Drop(cas, d.Has) }
