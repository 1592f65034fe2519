package buckettoken

import (
	"path"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// HeartbeatInterval is the age at which a member writes the marker again. maintain runs once a minute.
	HeartbeatInterval = 45 * time.Second
	// HeartbeatTTL is how long a marker shows that a member is running.
	HeartbeatTTL = 150 * time.Second
)

// Marker says which cluster has used a token. Only running members of a cluster that has formed write it.
type Marker struct {
	Format  int       `json:"format"`
	Counter uint64    `json:"counter"` // gives each write another ETag
	Token   string    `json:"token"`   // Ref.URL, so that the marker of another token is not valid here
	Origin  joiner.ID `json:"origin"`  // the cluster that the token leads to
	Cluster joiner.ID `json:"cluster"` // the cluster of the writer: the origin, or its successor
	Stopped bool      `json:"stopped,omitempty"`
}

// Encode returns the next version of the marker, signed with each of the keys.
func (m Marker) Encode(keys signed.Keys) []byte {
	m.Counter++
	return signed.SignJSON(keys, records.Heartbeat.Kind, m)
}

// Heartbeat is the marker as it was found in the bucket.
type Heartbeat struct {
	Marker // zero if it is missing or damaged
	Exists bool
	// Verified reports that the marker is of this token, and is signed with one of the reader's secrets, if it has any.
	Verified bool
	// IsReplica reports that the marker claims to be of this token in another place. Only its Origin is set then.
	IsReplica bool
	Age       time.Duration // by the store's clock
}

// ParseMarker parses a marker that exists. One valid signature is enough, so that hosts agree at every stage of a rotation.
func (r Ref) ParseMarker(keys signed.Keys, stored []byte, age time.Duration) Heartbeat {
	h := Heartbeat{Exists: true, Age: age}
	m, err := records.Verify[Marker](keys, records.Heartbeat, stored)
	if m.Format != formatVersion || path.Base(m.Token) != path.Base(r.URL) || m.Origin == 0 {
		return h
	}

	if m.Token != r.URL {
		// The registrations are valid only at the original URL, so in a replica, nothing else may name the origin.
		h.Origin = m.Origin
		h.IsReplica = true
		return h
	}

	h.Marker = m
	h.Verified = err == nil || len(keys) == 0
	return h
}

// Alive reports whether a member may be running. A marker that cannot be verified counts too, because the members may
// have another secret than the reader.
func (h Heartbeat) Alive() bool {
	return h.Exists && h.Age < HeartbeatTTL && !(h.Verified && h.Stopped)
}
