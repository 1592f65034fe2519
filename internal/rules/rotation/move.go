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
	// ClosesHTTP reports that the operator has declared that no application needs http.
	ClosesHTTP bool
}

// hasAny reports whether s has one of these flags.
func (s Settings) hasAny(flags []string) bool {
	return slices.ContainsFunc(flags, func(flag string) bool { _, has := s[flag]; return has })
}

// only returns the settings with these flags.
func (s Settings) only(flags []string) Settings {
	chosen := Settings{}
	for _, flag := range flags {
		if value, has := s[flag]; has {
			chosen[flag] = value
		}
	}
	return chosen
}

// RetainedSettings returns the removed settings that etcd must keep for now, because other members or
// the applications need them. why names a step that was taken too early.
func RetainedSettings(m Move, others Members) (retained Settings, why string) {
	lagging, needing := others.rejecting(m.Secrets[0]), others.needing(OwnCA)
	secretIsTrusted := (len(lagging) == 0 && !m.First) || onHTTPS(m.Secrets, others)
	keepsPeerURLs := !secretIsTrusted && m.Gone.hasAny(PeerURLs)
	keepsCertificates := !secretIsTrusted && m.Gone.hasAny(Certificates)
	needsOwnCA := keepsCertificates || m.OwnCertificate || len(needing) > 0
	keepsCAs := needsOwnCA && m.Gone.hasAny(CAs)

	var flags []string
	if !secretIsTrusted {
		flags = slices.Concat(PeerURLs, Certificates)
	}
	if keepsPeerURLs || !m.ClosesHTTP {
		flags = append(flags, ClientURLs...)
	}
	if keepsCAs {
		flags = append(flags, CAs...)
	}
	retained = m.Gone.only(flags)

	switch {
	case (keepsPeerURLs || keepsCertificates) && len(lagging) > 0:
		why = fmt.Sprintf("not every member accepts the secret %s yet: %s", m.Secrets[0], list(lagging))
	case keepsPeerURLs || keepsCertificates:
		why = "this is its first start with the secret"
	case keepsCAs && len(needing) > 0:
		why = "members may still have certificates from that CA: " + list(needing)
	case keepsCAs:
		why = "its own certificate is still from that CA"
	default:
		return retained, ""
	}
	return retained, fmt.Sprintf("etcd keeps %s as they were before the secret was introduced, because %s; for the next step, run: elastic-etcd status", strings.Join(slices.Sorted(maps.Keys(retained)), ", "), why)
}
