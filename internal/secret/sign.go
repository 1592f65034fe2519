package secret

import (
	"crypto/hkdf"
	"crypto/sha256"
)

// DownSinceKeys returns the keys that sign the records of how long a member has been unreachable. There is one key for
// each secret.
func (all CAs) DownSinceKeys() [][]byte { return all.keysFor("elastic-etcd 1 silence") }

// SuccessionKeys returns the keys that sign the statement that a restored cluster succeeds another, one key for each
// secret.
func (all CAs) SuccessionKeys() [][]byte { return all.keysFor("elastic-etcd 1 succession") }

func (all CAs) keysFor(info string) (keys [][]byte) {
	for _, ca := range all {
		key, err := hkdf.Key(sha256.New, ca.secret.key(), nil, info, keySize)
		if err == nil { // the key of the CA was derived in the same way
			keys = append(keys, key)
		}
	}
	return keys
}

// RolloutKeys returns the keys that sign rolling operations and their reports, by the ID of their secret.
func (all CAs) RolloutKeys() map[string][]byte {
	keys := map[string][]byte{}
	for _, ca := range all {
		key, err := hkdf.Key(sha256.New, ca.secret.key(), nil, "elastic-etcd 1 order", keySize)
		if err == nil { // the key of the CA was derived in the same way
			keys[ca.ID] = key
		}
	}
	return keys
}
