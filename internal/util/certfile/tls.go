// Package certfile reads TLS certificates and keys from PEM files, reloads them after a renewal, and
// detects when a connection failed because a certificate is expired or not yet valid. It reads the files
// through package boundedfile.
package certfile

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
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

// reloadInterval is the shortest time between two reads of the files. Without it, clients could cause a
// read with every handshake.
const reloadInterval = time.Minute

// Renewed is a certificate and key that are reloaded from their files, so that they can be renewed while a
// server or a long-lived client uses them.
type Renewed struct {
	Dates
	key string

	mu       sync.Mutex // protects loaded and lastRead
	loaded   *tls.Certificate
	lastRead time.Time
}

// ReadRenewed reads both files. Its errors are those of KeyPair.
func ReadRenewed(cert, key string) (*Renewed, error) {
	r := &Renewed{File: cert, key: key}
	return r, r.read()
}

func (r *Renewed) read() error {
	r.lastRead = time.Now()
	pair, err := KeyPair(r.File, r.key)
	if err == nil {
		r.loaded = &pair
	}
	return err
}

// current returns the certificate in the files. If they cannot be loaded, for example because only one of
// them has been replaced so far, it returns the previous certificate.
func (r *Renewed) current() *tls.Certificate {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.lastRead) > reloadInterval {
		_ = r.read()
	}
	return r.loaded
}

// ForServer implements GetCertificate of a tls.Config.
func (r *Renewed) ForServer(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return r.current(), nil
}

// ForClient implements GetClientCertificate of a tls.Config. If the server does not accept this
// certificate, none is sent, as with tls.Config.Certificates.
func (r *Renewed) ForClient(asked *tls.CertificateRequestInfo) (*tls.Certificate, error) {
	pair := r.current()
	if asked.SupportsCertificate(pair) != nil {
		return &tls.Certificate{}, nil
	}
	r.Show(pair)
	return pair, nil
}
