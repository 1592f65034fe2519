package etcdapi

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"

	"github.com/sttts/elastic-etcd/certfile"
)

// TLSFiles are the paths of PEM files. CA verifies servers. If it is empty, the system's CAs are used. Cert
// and Key identify this host. Set both of them or neither.
type TLSFiles struct {
	CA, Cert, Key string
}

// Load reads the files. Servers are always verified. A renewed certificate is used
// within a minute. A changed CA needs a restart.
func (f TLSFiles) Load() (*tls.Config, error) {
	c, _, err := f.load()
	return c, err
}

// load is like Load, and also returns the validity tracker of the certificate, or nil if there is no
// certificate.
func (f TLSFiles) load() (*tls.Config, *certfile.Dates, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if err := f.loadCA(c); err != nil {
		return nil, nil, err
	}
	dates, err := f.loadCert(c)
	return c, dates, err
}

func (f TLSFiles) loadCA(c *tls.Config) error {
	if f.CA == "" {
		return nil
	}
	c.RootCAs = x509.NewCertPool()
	if err := certfile.AddCAs(c.RootCAs, f.CA); err != nil {
		return fmt.Errorf("read CA: %w", err)
	}
	pinAutoTLS(c, f.CA)
	return nil
}

func (f TLSFiles) loadCert(c *tls.Config) (*certfile.Dates, error) {
	switch {
	case f.Cert == "" && f.Key == "":
		return nil, nil
	case f.Key == "":
		return nil, fmt.Errorf("certificate %s is given without a key", f.Cert)
	case f.Cert == "":
		return nil, fmt.Errorf("key %s is given without a certificate", f.Key)
	}
	pair, err := certfile.ReadRenewed(f.Cert, f.Key)
	if pathErr := (*os.PathError)(nil); errors.As(err, &pathErr) {
		return nil, fmt.Errorf("read certificate and key: %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("read certificate %s and key %s: %w", f.Cert, f.Key, err)
	}
	c.GetClientCertificate = pair.ForClient
	return &pair.Dates, nil
}

// Check returns an error if the files cannot be used.
func (f TLSFiles) Check() error {
	_, err := f.Load()
	return err
}

// verifyServer does the standard verification of crypto/tls, for a client that has disabled it in order to
// make exceptions. If roots is nil, it uses the system's CAs.
func verifyServer(chain []*x509.Certificate, host string, roots *x509.CertPool) error {
	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		between.AddCert(cert)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: between})
	return err
}
