package secret

import "crypto/x509/pkix"

// Login is an application whose certificate is its login: over gRPC, etcd takes the common name for
// the user. The caller must make sure that the name is no member's and not the admin's.
func Login(name string) Subject {
	return Subject{name: pkix.Name{Organization: []string{name}, CommonName: name}}
}
