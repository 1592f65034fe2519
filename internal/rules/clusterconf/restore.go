package clusterconf

import (
	"maps"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

// Restored returns the record for a restored cluster, which has yet to be given that cluster's ID: the newer of the
// snapshot's record and the restoring host's copy. Generations continue across restores, so the two need not have the same
// cluster ID. keys may include a former secret, for which alone the keys for the bucket may be encrypted.
//
// The copy of a running cluster (isUnrelated) must not write to the bucket of the original.
func Restored(inSnapshot, own Record, keys signed.Keys, isUnrelated bool) Record {
	r := own
	if inSnapshot.Generation > own.Generation || own.hasLostReplaced(inSnapshot) {
		r = inSnapshot
	}

	r.Values = maps.Clone(r.Values)
	if isUnrelated {
		delete(r.Values, BucketCredentials)
	}

	if isUnrelated && r.Values[Bucket] != "no" { // without "no", the token's bucket would be used
		delete(r.Values, Bucket)
	}

	return r.encryptedFor(keys)
}

// NewBucketKeysAdvice is for the end of a rotation, if the record has BucketCredentials.
const NewBucketKeysAdvice = "replace the keys for the bucket, because the old secret can decrypt them from any earlier snapshot: " +
	"create new keys, store them with elastic-etcd config set --bucket-credentials FILE, and then revoke the old ones"
