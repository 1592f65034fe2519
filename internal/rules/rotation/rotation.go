// Package rotation has the rules by which a running cluster changes its secret, or moves onto one
// from http or from a CA of its own. They are pure functions of what the ports of the members show.
//
// etcd reads its CAs only at its start, and its certificate at each handshake. So a CA is first
// trusted by all, then signed with, and the one before it is dropped last. A member that does not
// answer has taken none of these steps.
package rotation

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// OwnCA stands for any CA that is not from a secret. A secret is named by its ID.
const OwnCA = "own"

// Member is what the ports of a member show.
type Member struct {
	ID   joiner.ID
	Name string
	// Answers reports that its peer port answers. Otherwise nothing else is known.
	Answers bool
	// PlainPeers and PlainClients report that it advertises or serves http.
	PlainPeers, PlainClients bool
	// Trusts are the CAs that it names when it asks for a certificate.
	Trusts []string
	// Accepts are the secrets of this host with whose certificates a request got an answer.
	Accepts []string
	// Signs are the issuers of the certificates that it serves with, that of the peer port first.
	Signs []string
	// After is the secret that it signed with before, if its certificate says so.
	After string
	// Dropped are the secrets that it trusts or signs with although the cluster has dropped them.
	Dropped []string
}

// Members are the members that must agree to a step.
type Members []Member

func (all Members) where(is func(Member) bool) Members {
	return slices.DeleteFunc(slices.Clone(all), func(m Member) bool { return !is(m) })
}

// rejecting returns those that have not accepted a secret.
func (all Members) rejecting(secret string) Members {
	return all.where(func(m Member) bool { return !slices.Contains(m.Accepts, secret) })
}

// signing returns those that are seen to sign with a CA.
func (all Members) signing(ca string) Members {
	return all.where(func(m Member) bool { return slices.Contains(m.Signs, ca) })
}

// needing returns those that may be cut off by a host that does not trust a CA.
func (all Members) needing(ca string) Members {
	return all.where(func(m Member) bool { return !m.Answers || slices.Contains(m.Signs, ca) })
}

func (all Members) trusting(ca string) Members {
	return all.where(func(m Member) bool { return slices.Contains(m.Trusts, ca) })
}

// Names returns the names for a message. Those of silent members say so.
func (all Members) Names() (names []string) {
	for _, m := range all {
		name := m.Name
		if name == "" {
			name = m.ID.String()
		}
		if !m.Answers {
			name += " (no answer)"
		}
		names = append(names, name)
	}
	return names
}
