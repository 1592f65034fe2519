package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Settings are settings of etcd from before the secret, by their flags. An empty value stands for
// one that elastic-etcd does not know, and must not set.
type Settings map[string]string

// The settings that a move replaces, in the groups that go together.
var (
	PeerURLs     = []string{"initial-advertise-peer-urls", "listen-peer-urls"}
	ClientURLs   = []string{"advertise-client-urls", "listen-client-urls"}
	Certificates = []string{"cert-file", "key-file", "auto-tls", "peer-cert-file", "peer-key-file", "peer-client-cert-file", "peer-client-key-file", "peer-auto-tls"}
	CAs          = []string{"trusted-ca-file", "peer-trusted-ca-file"}
)

// Move is a start of a member whose settings from before the secret are gone, or some of them.
type Move struct {
	Secrets []string
	Gone    Settings // what its etcd had at its last start, and the configuration has not
	// First reports that this is its first start with a secret.
	First bool
	// OwnCertificate reports that the configuration still has a certificate of its own for the peers.
	OwnCertificate bool
	// ClosesHTTP is the operator's word that no application needs http.
	ClosesHTTP bool
}

// Hold returns the settings that stay although they are gone, because the other members or the
// applications need them. why names a step that was taken too early.
func Hold(m Move, others Members) (held Settings, why string) {
	held = Settings{}
	keep := func(flags []string) (kept bool) {
		for _, flag := range flags {
			if value, gone := m.Gone[flag]; gone {
				held[flag], kept = value, true
			}
		}
		return kept
	}
	lagging := others.rejecting(m.Secrets[0])
	trusted := len(lagging) == 0 && !m.First || onHTTPS(m.Secrets, others)
	plain, own := !trusted && keep(PeerURLs), !trusted && keep(Certificates)
	if plain || !m.ClosesHTTP {
		keep(ClientURLs)
	}
	needing := others.needing(OwnCA)
	switch ca := (own || m.OwnCertificate || len(needing) > 0) && keep(CAs); {
	case (plain || own) && len(lagging) > 0:
		why = fmt.Sprintf("not every member accepts the secret %s yet: %s", m.Secrets[0], list(lagging))
	case plain || own:
		why = "this is its first start with the secret"
	case ca && len(needing) > 0:
		why = "members may still have certificates of that CA: " + list(needing)
	case ca:
		why = "its own certificate is still of that CA"
	default:
		return held, ""
	}
	return held, fmt.Sprintf("etcd keeps %s from before the secret, because %s; for the next step, run: elastic-etcd status", strings.Join(slices.Sorted(maps.Keys(held)), ", "), why)
}
