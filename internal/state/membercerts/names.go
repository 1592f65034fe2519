package membercerts

import (
	"crypto/x509"
	"slices"
)

// maxGathered bounds the names that a certificate gathers on a host whose name keeps changing.
const maxGathered = 16

// missingHostName returns a name of this host for which the member's certificate is to be signed anew, or "".
func (h Host) missingHostName(cert *x509.Certificate) string {
	n := slices.IndexFunc(h.HostNames, func(name string) bool { return cert.VerifyHostname(name) != nil })
	if n < 0 || len(cert.DNSNames) >= len(h.Names)+maxGathered {
		return ""
	}
	return h.HostNames[n]
}

// memberNames returns the names for the member's next certificate. The host's names come last, because
// a peer that finds no matching address looks the names up in order. A certificate that is signed for a
// new host name keeps its other names, or a name that alternates would cause a renewal each time.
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
