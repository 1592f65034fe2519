package clusterconf

import (
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// The keys in etcd. ReportPrefix is followed by a member's ID.
var (
	RecordKey    = records.Settings.Name
	ReportPrefix = records.HostSettings.Name
)

// Record is the value of RecordKey. The zero value stands for a cluster that has none. A recovery keeps the cluster ID, so
// the record stays valid. A restore changes the ID, so it signs the record again.
type Record struct {
	Cluster joiner.ID `json:"cluster"`
	// Generation rises with each change, so that a host recognizes an earlier record that someone has written back.
	Generation uint64   `json:"generation"`
	Values     Values   `json:"settings"`
	Replaced   Replaced `json:"replaced,omitempty"`
}

// SetsSameAs reports whether two records have the same effect on every host.
func (r Record) SetsSameAs(other Record) bool {
	return maps.Equal(r.Values, other.Values) && maps.Equal(r.Replaced, other.Replaced)
}

// Exists reports whether anything has ever been set for the cluster.
func (r Record) Exists() bool { return r.Generation > 0 }

// Sign returns the signed form that is stored in etcd.
func (r Record) Sign(keys signed.Keys) []byte {
	return signed.SignJSON(keys, records.Settings.Kind, r.encryptedFor(keys))
}

// encryptedFor returns the record with the bucket's keys encrypted for each of these secrets, so that they survive a rotation.
func (r Record) encryptedFor(keys signed.Keys) Record {
	if c, err := DecryptCredentials(keys, r.Values[BucketCredentials]); err == nil {
		r.Values = maps.Clone(r.Values)
		r.Values[BucketCredentials] = EncryptCredentials(keys, c)
	}
	return r
}

// VerifyRecord returns the record, of any cluster, if it is signed with at least one of the keys. Otherwise it returns the zero value.
func VerifyRecord(keys signed.Keys, stored []byte) Record {
	r, err := records.Verify[Record](keys, records.Settings, stored)
	if err != nil {
		return Record{}
	}
	return r
}

// Copy is what a host stores on its disk.
type Copy struct {
	Record
	// Confirmed means that the host knows that it has not been given an outdated record: see IsConfirmedBy.
	Confirmed bool `json:"confirmed"`
}

// Reconcile compares a host's copy with the stored value of RecordKey. It returns the copy that the host should have, and
// whether the host must write that to the cluster, because the record is deleted, forged, outdated or lacks a signature.
//
// keys are all of the host's keys. A record is accepted only if it is signed with each of those in required, so that
// someone who has stolen the old secret cannot change a setting during a rotation. A joining host requires none in
// particular, because in a group it may be the first to have the new secret.
func (c Copy) Reconcile(cluster joiner.ID, keys, required signed.Keys, stored []byte) (next Copy, mustWrite bool) {
	if c.Cluster != cluster {
		c = Copy{}
	}

	found := VerifyRecord(keys, stored)
	isAcceptable := found.Cluster == cluster && isSignedWithEach(required, stored)
	isCurrent := isAcceptable && found.Generation >= c.Generation
	if isCurrent {
		c.Record = found
	}

	c.Record = c.encryptedFor(keys)
	isIntact := isCurrent && isSignedWithEach(keys, stored)
	return c, c.Exists() && !isIntact
}

func isSignedWithEach(keys signed.Keys, stored []byte) bool {
	_, err := signed.Verify(keys, records.Settings.Kind, stored)
	return err == nil || len(keys) == 0
}

// IsConfirmedBy reports whether the reports prove that the copy is not outdated.
//
// A new host has seen no generation, so anyone who can write to etcd could give it an earlier record, with a recipient or a
// bucket that must not get snapshots any more. The host's member ID serves as a nonce: etcd has created it for this join,
// so a report that lists it was signed afterwards. One such report from a confirmed host is enough. If all hosts are new,
// none knows better than the others, and all of them must agree.
func (c Copy) IsConfirmedBy(self joiner.ID, members []joiner.Member, reports map[joiner.ID]Report) bool {
	allAgree := true
	for _, m := range members {
		r := reports[m.ID]
		agrees := slices.Contains(r.Members, self) && r.Generation <= c.Generation
		switch {
		case m.ID == self:
		case agrees && r.Confirmed:
			return true
		case !agrees:
			allAgree = false
		}
	}

	return c.Confirmed || allAgree
}
