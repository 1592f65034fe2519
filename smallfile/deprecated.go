// Package smallfile reads small files whose paths come from a command line or a systemd unit. It only
// forwards to its successors.
//
// Deprecated: Use boundedfile, and certfile for certificates and keys.
package smallfile

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/certfile"
)

// Limit is the size of the largest file that is read, in bytes.
//
// Deprecated: Use [boundedfile.Limit].
const Limit = boundedfile.Limit

// ErrNoCertificate is the error for a file without a certificate.
//
// Deprecated: Use [certfile.ErrNoCertificate].
var ErrNoCertificate = certfile.ErrNoCertificate

// Renewed is a certificate and key that are reloaded from their files after a renewal.
//
// Deprecated: Use [certfile.Renewed].
type Renewed struct{ *certfile.Renewed }

// Read reads a whole file or pipe.
//
// Deprecated: Use [boundedfile.Read].
func Read(path string) ([]byte, error) { return boundedfile.Read(path) }

// Line reads the only line of a file.
//
// Deprecated: Use [boundedfile.Line].
func Line(path string) (string, error) { return boundedfile.Line(path) }

// KeyPair reads a certificate and its key.
//
// Deprecated: Use [certfile.KeyPair].
func KeyPair(cert, key string) (tls.Certificate, error) { return certfile.KeyPair(cert, key) }

// AddCAs adds the certificates in a file to a pool.
//
// Deprecated: Use [certfile.AddCAs].
func AddCAs(pool *x509.CertPool, path string) error { return certfile.AddCAs(pool, path) }

// ReadRenewed reads a certificate and its key for the first time.
//
// Deprecated: Use [certfile.ReadRenewed].
func ReadRenewed(cert, key string) (*Renewed, error) {
	r, err := certfile.ReadRenewed(cert, key)
	return &Renewed{r}, err
}

// OutOfDate reports whether TLS failed only because a certificate is expired or not yet valid.
//
// Deprecated: Use [certfile.OutOfDate].
func OutOfDate(err error) bool { return certfile.OutOfDate(err) }
