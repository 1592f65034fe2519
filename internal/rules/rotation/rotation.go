package rotation

import (
	"cmp"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// OwnCA stands for any CA that is not derived from a secret. The CA of a secret is identified by the secret's ID.
const OwnCA = "own"

// Member is the result of probing a member's peer and client ports.
type Member struct {
	ID   joiner.ID
	Name string
	// Answers is true if its peer port answers. Otherwise the fields below are unknown.
	Answers bool
	// PlainPeers and PlainClients are true if it advertises or serves http on that port.
	PlainPeers, PlainClients bool
	// Trusts are the CAs that it lists when it asks for a client certificate.
	Trusts []string
	// Accepts are those of this host's secrets that the member has proven to accept: it has answered a request that was
	// made with a certificate from that secret.
	Accepts []string
	// Signs are the issuers of its server certificates, starting with the peer port's.
	Signs []string
	// FormerSecret is the secret that it signed with before, if its certificate records that.
	FormerSecret string
	// Dropped are the secrets that it trusts or signs with although the cluster has dropped them.
	Dropped []string
}

// Members are all the members that must complete a step.
type Members []Member

func (ms Members) where(is func(Member) bool) Members {
	return filter.Keep(ms, func(m Member) bool { return is(m) })
}

// rejecting returns the members that have not accepted a secret.
func (ms Members) rejecting(secret string) Members {
	return ms.where(func(m Member) bool { return !slices.Contains(m.Accepts, secret) })
}

// signing returns the members that are known to sign with a CA.
func (ms Members) signing(ca string) Members {
	return ms.where(func(m Member) bool { return slices.Contains(m.Signs, ca) })
}

// possiblyNeeding returns the members that a host might lose contact with if it did not trust a CA: those that sign
// with it, and those that do not answer.
func (ms Members) possiblyNeeding(ca string) Members {
	return ms.where(func(m Member) bool { return !m.Answers || slices.Contains(m.Signs, ca) })
}

func (ms Members) trusting(ca string) Members {
	return ms.where(func(m Member) bool { return slices.Contains(m.Trusts, ca) })
}

// Names returns the members' names for a message, and marks the members that do not answer.
func (ms Members) Names() (names []string) {
	for _, m := range ms {
		name := cmp.Or(m.Name, m.ID.String())
		if !m.Answers {
			name += " (no answer)"
		}
		names = append(names, name)
	}
	return names
}
