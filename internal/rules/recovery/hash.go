package recovery

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// Sealed returns a copy of the survivor with Hash filled in. The hash is a checksum, not a signature.
func (s Survivor) Sealed() Survivor {
	s.Hash = s.computeHash()
	return s
}

// Intact reports whether the survivor still matches the hash that Sealed computed.
func (s Survivor) Intact() bool { return s.Hash == s.computeHash() }

func (s Survivor) computeHash() string {
	s.Hash = ""
	return digest(s)
}

// SameData reports whether a host's data is unchanged: it belongs to the same member, and its log has exactly the same
// records.
func (s Survivor) SameData(now Survivor) bool {
	return s.Cluster == now.Cluster && s.Member == now.Member && s.LastTerm == now.LastTerm &&
		s.LastIndex == now.LastIndex && s.Commit == now.Commit && s.Checksum == now.Checksum
}

// Intact reports whether the ID of the plan and the hashes of its survivors all match their contents.
func (p Plan) Intact() bool {
	for _, s := range append([]Survivor{p.Chosen}, p.Survivors...) {
		if !s.Intact() {
			return false
		}
	}
	return p.ID == p.computeID()
}

// idLength is long enough to distinguish the plans that are made during one outage, and short enough to type.
const idLength = 8

func (p Plan) computeID() string {
	p.ID = ""
	return digest(p)[:idLength]
}

// digest hashes the JSON encoding of v. The types of this package can always be encoded.
func digest(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		return ""
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}
