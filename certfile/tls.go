// Package certfile reads TLS certificates and keys from PEM files, reloads them after a renewal, and
// detects when a connection failed because a certificate is expired or not yet valid. It reads the files
// through package boundedfile.
package certfile

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/boundedfile"
)

// KeyPair works like tls.LoadX509KeyPair, with the limits of boundedfile.Read.
func KeyPair(cert, key string) (tls.Certificate, error) {
	certPEM, err := boundedfile.Read(cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	keyPEM, err := boundedfile.Read(key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certPEM, keyPEM)
}

// ErrNoCertificate is the error for a file without a PEM certificate.
var ErrNoCertificate = errors.New("has no PEM certificate")

// AddCAs adds the certificates in a file to the pool.
func AddCAs(pool *x509.CertPool, path string) error {
	pem, err := boundedfile.Read(path)
	if err != nil {
		return err
	}
	if !pool.AppendCertsFromPEM(pem) {
		return fmt.Errorf("%s %w", path, ErrNoCertificate)
	}
	return nil
}
