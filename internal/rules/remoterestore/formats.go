package remoterestore

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// The objects below the URL of a token.
var (
	RequestName = records.RestoreRequest.Name
	OffersDir   = records.RestoreOffer.Name
)

// MaxSize limits a request or an offer, in bytes.
const MaxSize = 16 << 10

const (
	// OfferInterval is how often a host rewrites its offer.
	OfferInterval = 15 * time.Second
	// OfferTTL is the age, by the store's clock, at which an offer has expired.
	OfferTTL = 3 * OfferInterval
)

const formatVersion = 1

// Header begins both stored formats, which docs/internals/trust.md specifies.
type Header struct {
	Format int `json:"format"`
	// Token is its URL without the query. It keeps groups that share a secret apart.
	Token string `json:"token"`
}

// Host identifies a host of the group.
type Host struct {
	Name     string   `json:"name"`
	PeerURLs []string `json:"peer_urls"`
}

func (h Host) is(other Host) bool {
	return h.Name == other.Name && slices.Equal(h.PeerURLs, other.PeerURLs)
}

// Offer says that a host has no data, finds no member, and can restore a snapshot.
type Offer struct {
	Header
	Host Host `json:"host"`
	// Nonce is random, and serves one request. The host replaces it when it restarts, and whenever After changes.
	Nonce string `json:"nonce"`
	// Recipient is a public key of age, whose private key exists only in the memory of the host.
	Recipient string `json:"recipient"`
	// After is the Record.Digest that the host had read before it looked for members.
	After        string       `json:"after"`
	Progress     string       `json:"progress,omitempty"` // of the request with this nonce
	Capabilities []Capability `json:"capabilities,omitempty"`
	// SnapshotBucket is the URL of the host's --snapshot-bucket, or "".
	SnapshotBucket string `json:"snapshot_bucket,omitempty"`
}

// Capability is something that a host can do with a request. A host ignores the fields that it does not know.
type Capability string

const keepsUsers Capability = "users"

// Capabilities returns those of this release. The command of 964ff4a9 asks for the first four.
func Capabilities() []Capability {
	return []Capability{"patroni", "directory", "rewind", "newer", keepsUsers}
}

// KeepsUsers reports whether the host takes the users from Snapshot.Newer, which one with 964ff4a9 does not.
func (o Offer) KeepsUsers() bool { return slices.Contains(o.Capabilities, keepsUsers) }

// State is how far a request has come.
type State string

// The states of a request.
const (
	Requested State = "requested"
	Committed State = "committed" // its host may have data on which etcd can start
	Done      State = "done"
	Failed    State = "failed" // written by its host, which has no data
	Withdrawn State = "withdrawn"
)

// Request asks the host of one offer to restore one snapshot. The nonce and the state make the content of each version
// unique, which a compare-and-swap on an ETag needs.
type Request struct {
	Header
	State    State    `json:"state"`
	Host     Host     `json:"host"`
	Nonce    string   `json:"nonce"`
	Snapshot Snapshot `json:"snapshot"`
	// Cluster is the restored cluster. The host sets it when it commits.
	Cluster joiner.ID `json:"cluster,omitzero"`
	Reason  string    `json:"reason,omitempty"` // why it failed or was withdrawn
	// AsIs leaves the keys of applications as they are.
	AsIs bool `json:"as_is,omitempty"`
	// Timeline is that of the snapshot. Only a repeated command reads it.
	Timeline string `json:"timeline,omitempty"`
	// At is the operator's --at, as a revision or in RFC 3339. Only a repeated command reads it.
	At string `json:"at,omitempty"`
}

// Snapshot is an object in a bucket, as its verified manifest describes it, unless it IsRebuilt.
type Snapshot struct {
	Name         string `json:"name"`
	Size         int64  `json:"size"`
	SHA256       string `json:"sha256"`
	HeaderSHA256 string `json:"header_sha256"`
	// Key is the key of this one file, encrypted to the Recipient of the offer.
	Key []byte `json:"key"`
	// Directory is the URL of its directory, or "" for the one beside the token. It has no endpoint, because a host sends its
	// credentials only to the stores in its own settings.
	Directory string `json:"directory,omitempty"`
	// Revision is the one to which the host rewinds it, or 0.
	Revision int64 `json:"revision,omitempty"`
	// FileName says the time and the cluster of a frequent snapshot, as the name of a daily one does.
	FileName string `json:"file_name,omitempty"`
	// State is only for messages, and may be absent.
	State format.StoredState `json:"state,omitzero"`
	// Newer has the nodes of Patroni and the settings from the latest backup, if this is an earlier one.
	Newer Upload `json:"newer,omitzero"`
}

// Upload is an object in RebuiltDir that is encrypted to the Recipient of the offer.
type Upload struct {
	Name   string `json:"name"`
	SHA256 string `json:"sha256"`
}

// Describe names the snapshot in a message.
func (s Snapshot) Describe() string {
	switch {
	case s.IsRebuilt():
		return fmt.Sprintf("revision %d of the snapshot %q with its changes", s.Revision, s.Origin().Name)
	case s.Revision == 0:
		return fmt.Sprintf("the snapshot %q", s.Name)
	}
	return fmt.Sprintf("revision %d of the snapshot %q", s.Revision, s.Name)
}

// Ended returns the request in a final state.
func (r Request) Ended(state State, reason string) Request {
	const maxReason = 1500 // even if JSON escapes every byte twice, the request stays below MaxSize
	r.State = state
	r.Reason = reason[:min(len(reason), maxReason)]
	r.Snapshot.Key = nil
	return r
}

// Record is what a read of RequestName has found.
type Record struct {
	Request        // zero if the object is absent or invalid
	Digest  string // of the stored bytes, or "absent"
	Invalid string // why the object cannot be used, or ""
	Age     time.Duration
}

// NoRecord is the Record of a token that has never had a request.
var NoRecord = Record{Digest: "absent"}

// IsOpen reports whether a restore is under way.
func (r Record) IsOpen() bool { return r.State == Requested || r.State == Committed }

// Codec signs and verifies the objects of one token.
type Codec struct {
	Keys  signed.Keys
	Token string // see Header
}

// SignOffer returns the stored form of an offer.
func (c Codec) SignOffer(o Offer) []byte {
	o.Header = Header{formatVersion, c.Token}
	return signed.SignJSON(c.Keys, records.RestoreOffer.Kind, o)
}

// SignRequest returns the stored form of a request.
func (c Codec) SignRequest(r Request) []byte {
	r.Header = Header{formatVersion, c.Token}
	return signed.SignJSON(c.Keys, records.RestoreRequest.Kind, r)
}

// Offer verifies and decodes an offer.
func (c Codec) Offer(stored []byte) (Offer, error) {
	return verify[Offer](c, records.RestoreOffer, stored)
}

// Record verifies and decodes a request.
func (c Codec) Record(stored []byte, age time.Duration) Record {
	digest := sha256.Sum256(stored)
	r := Record{Digest: hex.EncodeToString(digest[:]), Age: age}
	var err error
	r.Request, err = verify[Request](c, records.RestoreRequest, stored)
	if err == nil && !slices.Contains([]State{Requested, Committed, Done, Failed, Withdrawn}, r.State) {
		err = fmt.Errorf("it has the unknown state %q", r.State)
	}
	if err != nil {
		r.Request, r.Invalid = Request{}, err.Error()
	}
	return r
}

// verify accepts a signature for any one of the keys, because a disaster can strike at every stage of a rotation.
// It checks the header first, because a later format may not decode.
func verify[T Offer | Request](c Codec, r *records.Record, stored []byte) (zero T, err error) {
	h, err := records.Verify[Header](c.Keys, r, stored)
	switch {
	case err != nil:
		return zero, err
	case h.Format != formatVersion:
		return zero, fmt.Errorf("it has the format %d, which needs a later release of elastic-etcd", h.Format)
	case h.Token != c.Token:
		return zero, errors.New("it was written for another token")
	}
	return records.Verify[T](c.Keys, r, stored)
}

// stoppedGrace is how long a heartbeat counts although its writer has marked it as stopped. That member may have been
// cut off from others that still run, and they contradict it only at their next maintain, which runs once a minute.
const stoppedGrace = 75 * time.Second

// Life is the evidence that a cluster of the token runs. It must be collected after the Record that it is used with,
// because a request becomes done only after the first heartbeat of its cluster.
type Life struct {
	Heartbeat    buckettoken.Heartbeat
	HasSnapshots bool   // only needed if there is no heartbeat
	Answers      string // the address of a member that answers, or ""
}

// Cluster returns the cluster that has written the last heartbeat, or zero if that cannot be verified.
func (l Life) Cluster() joiner.ID {
	if !l.Heartbeat.Verified {
		return 0
	}
	return l.Heartbeat.Cluster
}

// IsUsed reports whether the token has had a cluster.
func (l Life) IsUsed() bool { return l.Heartbeat.Exists || l.HasSnapshots }

// Sign describes a sign of life: why a member may be running. It returns "" if nothing suggests that.
func (l Life) Sign() string {
	switch h := l.Heartbeat; {
	case l.Answers != "":
		return "a member of the cluster answers at " + l.Answers
	case h.Alive():
		return fmt.Sprintf("a member wrote a heartbeat to the bucket within the last %s, "+
			"so the cluster may be running although it does not answer", buckettoken.HeartbeatTTL)
	case h.Exists && h.Age < stoppedGrace:
		return fmt.Sprintf("a member powered off within the last %s, and others that may still be running get that long to write a heartbeat", stoppedGrace)
	}
	return ""
}
