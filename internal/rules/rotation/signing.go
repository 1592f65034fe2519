package rotation

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/secret"
)

// Signing is what a host remembers about a secret that only signs. It is a stored format. etcd knows nothing of such a
// secret, so no certificate shows how far a rotation has come.
//
// A host with two secrets signs with both, and requires both signatures. A rotation therefore has two steps. First each
// host retires the old secret: it still signs with it, but does not require it. Then each host removes it. These are
// the steps Sign and Drop. Wherever that is interrupted, every host accepts the signatures of every other.
type Signing struct {
	// Sole is the ID of the last secret that was this host's only one.
	Sole string `json:"sole,omitempty"`
	// Retired is the ID of the old secret between the two steps.
	Retired string `json:"retired,omitempty"`
	// Dropped are the removed secrets. They are ignored if an old copy of the secret file brings one back.
	Dropped secret.Dropped `json:"dropped,omitempty"`
}

// WithSole returns the record of a host that has only this secret, which finishes or abandons a rotation.
func (s Signing) WithSole(id string) Signing {
	dropped := slices.Clone(s.Dropped)
	if s.Retired != "" {
		dropped = dropped.With(secret.Revocation{ID: s.Retired})
	}
	return Signing{Sole: id, Dropped: slices.DeleteFunc(dropped, func(r secret.Revocation) bool { return r.ID == id })}
}

// OlderOf returns which of two secrets the host knows to be the old one, or "" if it does not know.
func (s Signing) OlderOf(secrets []string) string {
	for _, id := range []string{s.Retired, s.Sole} {
		if slices.Contains(secrets, id) {
			return id
		}
	}
	return ""
}

// Route returns the steps that other hosts may still have to take, for a coordinating host with these secrets. It has no
// stages if this host has never seen a rotation.
func (s Signing) Route(secrets []string) Route {
	if len(secrets) == 1 {
		dropped := s.WithSole(secrets[0]).Dropped
		if len(dropped) == 0 {
			return Route{}
		}
		return Route{New: secrets[0], Old: dropped[len(dropped)-1].ID, Stages: []Stage{{Step: Drop}}}
	}

	stages := []Stage{{Step: Sign}, {Step: Drop}}
	if s.OlderOf(secrets) == secrets[1] {
		return Route{New: secrets[0], Old: secrets[1], Stages: stages}
	}

	return Route{New: secrets[1], Old: secrets[0], Stages: stages}
}
