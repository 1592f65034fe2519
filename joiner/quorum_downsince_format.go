package joiner

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// The down-since records are in the key range from DownRecordKeys to DownRecordKeysEnd.
const (
	DownRecordKeys    = "_elastic-etcd/silent/"
	DownRecordKeysEnd = "_elastic-etcd/silent0"
)

// DownRecordTime is the TTL of a down-since record, so that a record which no host deletes expires.
const DownRecordTime = 24 * time.Hour

// DownRecord is a down-since record: it states that a member was unreachable and behind the leader's log. It is a
// stored format, which docs/internals/trust.md specifies.
type DownRecord struct {
	Cluster ID     `json:"cluster"`
	Member  ID     `json:"member"`
	Leader  ID     `json:"leader"`
	Term    uint64 `json:"term"`
	// LeaderStarted is when the leader's process started, in milliseconds since 1970, or zero if the leader does
	// not report that. It is needed because a cluster that etcdutl has restored may repeat all IDs, the term and
	// the match index.
	LeaderStarted int64  `json:"leader_started"`
	Match         uint64 `json:"match"`
	// Lease ties the record to its age. Otherwise it could be attached to an older lease, and would look older.
	Lease      int64    `json:"lease,string"`
	Signatures []string `json:"signatures,omitempty"`
}

// Key returns the key of the record. There is one for each member.
func (s DownRecord) Key() string { return DownRecordKeys + s.Member.String() }

func (s DownRecord) signature(key []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write(fmt.Appendf(nil, "%s %s %s %d %d %d %d", s.Cluster, s.Member, s.Leader, s.Term, s.LeaderStarted, s.Match, s.Lease))
	return hex.EncodeToString(mac.Sum(nil))
}

// DownRecordTrust says which down-since records are trusted. A forged record could cause the removal of a member that
// is only rebooting.
type DownRecordTrust struct {
	// Keys has one key for each secret of this host. A record is signed with all of them, and one valid signature
	// is enough, so hosts agree at every stage of a secret rotation.
	Keys [][]byte
	// Unsigned accepts every record, even without a signature.
	Unsigned bool
}

// Value returns the signed record as it is stored.
func (t DownRecordTrust) Value(s DownRecord) []byte {
	s.Signatures = nil
	for _, key := range t.Keys {
		s.Signatures = append(s.Signatures, s.signature(key))
	}
	value, _ := json.Marshal(s) // cannot fail: it has only strings and numbers
	return value
}

func (t DownRecordTrust) trusts(s DownRecord) bool {
	return t.Unsigned || slices.ContainsFunc(t.Keys, func(key []byte) bool { return hasSignature(s.Signatures, s.signature(key)) })
}

func hasSignature(signatures []string, want string) bool {
	return slices.ContainsFunc(signatures, func(got string) bool { return hmac.Equal([]byte(got), []byte(want)) })
}

// StoredDownRecord is a key below DownRecordKeys, as etcd reports it. Any client may have written it.
type StoredDownRecord struct {
	Key             string
	Value           []byte
	Revision, Lease int64
	// Granted and Left are the TTL and the remaining time of the lease, in seconds. etcd rounds Left down.
	Granted, Left int64
}

// FoundDownRecord is a StoredDownRecord after it has been parsed and checked.
type FoundDownRecord struct {
	DownRecord `json:"record"`
	StoredAt   string `json:"key"`
	Revision   int64  `json:"revision"`
	// Intact reports that the record is stored under the key of the member that it names, and is attached to the lease
	// that it names.
	Intact  bool `json:"intact,omitempty"`
	Trusted bool `json:"trusted,omitempty"`
	// Age is a lower bound, because a new leader resets all leases to their full TTL.
	Age Duration `json:"age,omitempty"`
}

// Read checks a stored record.
func (t DownRecordTrust) Read(stored StoredDownRecord) FoundDownRecord {
	const seconds = int64(DownRecordTime / time.Second)
	f := FoundDownRecord{StoredAt: stored.Key, Revision: stored.Revision}
	var s DownRecord
	if json.Unmarshal(stored.Value, &s) != nil || s.Key() != stored.Key || s.Lease != stored.Lease || stored.Granted != seconds || stored.Left < 0 {
		return f
	}
	f.Intact, f.Trusted = true, t.trusts(s)
	f.Age = Duration(time.Duration(max(seconds-stored.Left-1, 0)) * time.Second)
	f.DownRecord = s
	f.Signatures = nil // observations go into bug reports
	return f
}
