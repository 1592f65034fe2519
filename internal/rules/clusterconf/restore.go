package clusterconf

import (
	"maps"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

// Restored returns the record for a restored cluster: the newer of the snapshot's record and the restoring host's copy.
// The caller must still give it the ID of the new cluster. Generations continue across restores, so the two records can
// be compared even if their cluster IDs differ.
//
// keys may include a former secret, because the snapshot's keys for the bucket may be encrypted only for that one.
//
// isUnrelated means that the restore makes a copy of a cluster that is still running. Such a copy must not write to the
// bucket of the original.
func Restored(inSnapshot, own Record, keys signed.Keys, isUnrelated bool) Record {
	r := own
	if inSnapshot.Generation > own.Generation {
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
