package firstaid

import (
	"crypto/x509"
	"encoding/pem"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/certfile"
)

// signs reports whether a CA in one file has issued the certificate in another, whether or not that has expired.
func signs(caFile, certFile string) bool {
	text, _ := boundedfile.Read(certFile) // an unreadable file has no block
	block, rest := pem.Decode(text)
	roots := x509.NewCertPool()
	if block == nil || certfile.AddCAs(roots, caFile) != nil {
		return false
	}

	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return false
	}

	intermediates := x509.NewCertPool()
	intermediates.AppendCertsFromPEM(rest)
	_, err = cert.Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates, CurrentTime: cert.NotAfter})
	return err == nil || certfile.OutOfDate(err)
}
