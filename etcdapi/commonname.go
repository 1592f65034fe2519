package etcdapi

import (
	"crypto/tls"
	"sync/atomic"
)

// commonName is the common name of the client certificate that was sent last. etcd takes it
// for the user of a request without a token.
type commonName struct{ sent atomic.Value }

// commonNameOf follows the certificates that a configuration sends: they may be renewed.
func commonNameOf(c *tls.Config) *commonName {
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
