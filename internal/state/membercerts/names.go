package membercerts

import (
	"crypto/x509"
	"slices"
)

// maxExtraNames limits the names that accumulate in a certificate on a host whose name keeps changing.
const maxExtraNames = 16

// missingHostName returns a name of this host that must be added to the member's certificate, or "" if there is none.
func (h Host) missingHostName(cert *x509.Certificate) string {
	n := slices.IndexFunc(h.HostNames, func(name string) bool { return cert.VerifyHostname(name) != nil })
	if n < 0 || len(cert.DNSNames) >= len(h.Names)+maxExtraNames {
		return ""
	}
	return h.HostNames[n]
}

// memberNames returns the names for the member's next certificate. The host names come last, because a peer that finds no
// matching address looks the names up in order. A certificate that is renewed for a new host name keeps its other names,
// because otherwise a host name that alternates would cause a renewal at each change.
func (h Host) memberNames() (names []string) {
	all := slices.Concat(h.Names, h.HostNames)
	if cert := h.Dir.Certificate(MemberFile); cert != nil && h.missingHostName(cert) != "" {
		all = append(all, cert.DNSNames...)
	}
	for _, name := range all {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
