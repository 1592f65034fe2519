package secret

import "crypto/x509/pkix"

// Login returns the subject for an application that logs in with its certificate: over gRPC, etcd uses the common name as
// the user name. The caller must make sure that the name is neither that of the members nor that of the admin.
func Login(name string) Subject {
	return Subject{name: pkix.Name{Organization: []string{name}, CommonName: name}}
}
