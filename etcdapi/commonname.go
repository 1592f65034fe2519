package etcdapi

import (
	"crypto/tls"
	"sync/atomic"
)

// commonName is the common name of the client certificate that was sent last. etcd uses it as the user name
// for requests without a token.
type commonName struct{ sent atomic.Value }

// trackCommonName hooks into a TLS configuration to record the common name of each certificate that it
// sends. The name is not fixed, because the certificate may be renewed.
func trackCommonName(c *tls.Config) *commonName {
	n, choose := &commonName{}, c.GetClientCertificate
	if choose == nil {
		return n
	}
	c.GetClientCertificate = func(asked *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := choose(asked)
		if err == nil && pair.Leaf != nil {
			n.sent.Store(pair.Leaf.Subject.CommonName)
		}
		return pair, err
	}
	return n
}

// String returns "" if no certificate was sent.
func (n *commonName) String() string {
	if n == nil {
		return ""
	}
	name, _ := n.sent.Load().(string)
	return name
}
