package rollout

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// MaxSize is the largest cluster size that can be set.
const MaxSize = joiner.MaxDiscoverySize

// size is the payload of joiner.SizeKey. A recovery keeps the cluster ID, so the size stays valid. A restore changes
// the ID, so it signs the size again.
type size struct {
	Cluster joiner.ID `json:"cluster"`
	Size    int       `json:"size"`
}

// SignSize returns the signed value of joiner.SizeKey.
func SignSize(keys signed.Keys, cluster joiner.ID, members int) []byte {
	return signed.SignJSON(keys, records.Size.Kind, size{cluster, members})
}

// AnyCluster makes VerifySize accept the size of any cluster that has the keys.
const AnyCluster joiner.ID = 0

// VerifySize verifies and decodes the value of joiner.SizeKey.
//
// Unlike an Order, a size needs a signature for only one of the keys. It may have been signed before a rotation
// began, and must stay valid when a second secret is appended to the file. Someone who has stolen the old secret can
// therefore set the size, but only while that secret is still in the file. During that time they could also remove
// members.
func VerifySize(keys signed.Keys, cluster joiner.ID, stored []byte) joiner.Resized {
	s, err := records.Verify[size](keys, records.Size, stored)
	_, signatureErr := signed.Verify(keys, records.Size.Kind, stored)
	isSignatureAtFault := signatureErr != nil && len(keys) > 0
	switch {
	case err != nil && isSignatureAtFault:
		return joiner.Resized{SizeIgnored: err.Error()}
	case err != nil || s.Size < 1 || s.Size > MaxSize:
		return joiner.Resized{SizeIgnored: "this elastic-etcd cannot read it"}
	case s.Cluster != cluster && cluster != AnyCluster:
		return joiner.Resized{SizeIgnored: fmt.Sprintf("the size %d was set for cluster %s, probably before a restore", s.Size, s.Cluster)}
	}
	return joiner.Resized{Size: s.Size, SizeLacksSignature: signatureErr != nil}
}
