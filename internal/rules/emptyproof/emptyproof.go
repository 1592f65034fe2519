// Package emptyproof is the format in which the initial members of a list prove to each other that they have no data.
// Package joiner decides when a host gives a proof and what follows from it, and package peerport transports it.
package emptyproof

import (
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// Proof is the answer to one request.
type Proof struct {
	Host joiner.EmptyHost `json:"host"`
	// Nonce is the random text of the request, so that the proof cannot be replayed once the host has data.
	Nonce string `json:"nonce"`
	// Waiting reports that the host still needs the proofs of the others.
	Waiting bool `json:"waiting"`
}

// Sign returns the proof as it is sent. Without keys, it has no signature.
func (p Proof) Sign(keys signed.Keys) []byte { return signed.SignJSON(keys, records.EmptyHost.Kind, p) }

// Verify returns the proof in an answer, if that is signed with all of the keys and was made for the nonce. A host
// without keys accepts only a proof without signatures, because it cannot form a cluster with a host that has a secret.
func Verify(keys signed.Keys, nonce string, answer []byte) (_ Proof, valid bool) {
	p, err := records.Verify[Proof](keys, records.EmptyHost, answer)
	if len(keys) == 0 {
		p, err = signed.ReadUnsignedJSON[Proof](answer)
	}
	if err != nil || p.Nonce != nonce {
		return Proof{}, false
	}
	return p, true
}

// IsOfOtherSecret reports whether an answer is a proof that is signed with none of the keys, or whether only one of the
// two hosts has a secret. Anyone can send such an answer, so it serves only for advice.
func IsOfOtherSecret(keys signed.Keys, answer []byte) bool {
	if len(keys) == 0 {
		_, err := signed.ReadUnsignedJSON[Proof](answer)
		return errors.Is(err, signed.ErrNoSecret)
	}

	_, err := signed.Verify(keys, records.EmptyHost.Kind, answer)
	wrong, isProof := errors.AsType[*signed.SignatureError](err)
	return isProof && !slices.ContainsFunc(wrong.Signers, func(id string) bool { return keys[id] != nil })
}
