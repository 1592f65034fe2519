package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Settings are the settings that etcd had before the secret was introduced, by flag name. An empty value means that
// elastic-etcd does not know the value, and must not set it.
type Settings map[string]string

// The settings that a migration to a secret replaces, in groups that must change together.
var (
	PeerURLs     = []string{"initial-advertise-peer-urls", "listen-peer-urls"}
	ClientURLs   = []string{"advertise-client-urls", "listen-client-urls"}
	Certificates = []string{
		"cert-file", "key-file", "auto-tls",
		"peer-cert-file", "peer-key-file", "peer-client-cert-file", "peer-client-key-file", "peer-auto-tls",
	}
	CAs = []string{"trusted-ca-file", "peer-trusted-ca-file"}
)

// Migration describes the start of a member during a migration to a secret, after the operator has removed some or all of
// its earlier settings.
type Migration struct {
	Secrets         []string
	RemovedSettings Settings // the settings that etcd had at its last start, and that the configuration now lacks
	// IsFirstStart is true at the member's first start with a secret.
	IsFirstStart bool
	// OwnCertificate is true if the configuration still names a peer certificate that is not from the secret.
	OwnCertificate bool
	// ClosesHTTP is true if the operator has declared that no application needs http.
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

// RetainedSettings returns the removed settings that etcd must keep for now, because other members or the
// applications need them. If the operator took a step too early, the second result is a message that explains it.
func RetainedSettings(m Migration, others Members) (retained Settings, why string) {
	lagging := others.rejecting(m.Secrets[0])
	needing := others.possiblyNeeding(OwnCA)
	allAccept := len(lagging) == 0 && !m.IsFirstStart
	secretIsTrusted := allAccept || anyOnHTTPS(m.Secrets, others)
	keepsPeerURLs := !secretIsTrusted && m.RemovedSettings.hasAny(PeerURLs)
	keepsCertificates := !secretIsTrusted && m.RemovedSettings.hasAny(Certificates)
	keepsPeerSettings := keepsPeerURLs || keepsCertificates
	needsOwnCA := keepsCertificates || m.OwnCertificate || len(needing) > 0
	keepsCAs := needsOwnCA && m.RemovedSettings.hasAny(CAs)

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

	retained = m.RemovedSettings.only(flags)

	switch {
	case keepsPeerSettings && len(lagging) > 0:
		why = fmt.Sprintf("not every member accepts the secret %s yet: %s", m.Secrets[0], joinNames(lagging))
	case keepsPeerSettings:
		why = "this is its first start with the secret"
	case keepsCAs && len(needing) > 0:
		why = "members may still have certificates from that CA: " + joinNames(needing)
	case keepsCAs:
		why = "its own certificate is still from that CA"
	default:
		return retained, ""
	}

	return retained, fmt.Sprintf("etcd keeps %s as they were before the secret was introduced, because %s; "+
		"for the next step, run: elastic-etcd status", strings.Join(slices.Sorted(maps.Keys(retained)), ", "), why)
}
