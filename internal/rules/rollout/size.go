package rollout

import (
	"encoding/json"
	"fmt"

	"github.com/sttts/elastic-etcd/joiner"
)

// MaxSize is the largest size that can be set.
const MaxSize = joiner.MaxDiscoverySize

// size is the payload of joiner.SizeKey. A recovery keeps the ID of the cluster, and so its size. A
// restore does not, because the size in a snapshot is as old as the snapshot, and was meant for hosts that
// may be gone.
type size struct {
	Cluster joiner.ID `json:"cluster"`
	Size    int       `json:"size"`
}

// SealSize returns the value of joiner.SizeKey.
func SealSize(keys Keys, cluster joiner.ID, members int) []byte {
	payload, _ := json.Marshal(size{cluster, members}) // cannot fail: it has only numbers
	return Seal(keys, KindSize, payload)
}

// OpenSize reads the value of joiner.SizeKey in a cluster.
//
// Unlike an order, a size needs the signature of only one of the keys. It was signed before a rotation
// began, and must not vanish when a second secret is appended to the file. So a thief of the old secret can
// set it for as long as that secret is in the file, when he can also remove members, and not afterwards.
func OpenSize(keys Keys, cluster joiner.ID, sealed []byte) joiner.Resized {
	var payload []byte
	var unsigned error
	for _, id := range keys.IDs() {
		if opened, err := Open(Keys{id: keys[id]}, KindSize, sealed); err == nil {
			payload = opened
		} else {
			unsigned = err
		}
	}
	var s size
	switch malformed := json.Unmarshal(payload, &s); {
	case payload == nil && unsigned != nil:
		return joiner.Resized{SizeIgnored: unsigned.Error()}
	case malformed != nil || s.Size < 1 || s.Size > MaxSize:
		return joiner.Resized{SizeIgnored: "this elastic-etcd cannot read it"}
	case s.Cluster != cluster:
		return joiner.Resized{SizeIgnored: fmt.Sprintf("the size %d was set for cluster %s, probably before a restore", s.Size, s.Cluster)}
	}
	return joiner.Resized{Size: s.Size, SizeLacksSignature: unsigned != nil}
}
