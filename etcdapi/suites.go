package etcdapi

import (
	"crypto/tls"
	"slices"
)

// withDefaultSuites adds the cipher suites that Go offers by default. They are needed while an operator is
// changing --cipher-suites, because the members then accept different suites.
func withDefaultSuites(suites []uint16) []uint16 {
	all := slices.Clone(suites)
	for _, s := range tls.CipherSuites() {
		if !slices.Contains(all, s.ID) {
			all = append(all, s.ID)
		}
	}
	return all
}
