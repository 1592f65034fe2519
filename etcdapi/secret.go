package etcdapi

import (
	"crypto/tls"
	"crypto/x509"
	"errors"

	"github.com/sttts/elastic-etcd/internal/secret"
)

// foreignSecret checks whether a request failed because the server's certificate was issued from a secret
// that this host does not have. It returns the ID of that secret, or "".
func foreignSecret(err error) string {
	failed, is := errors.AsType[*tls.CertificateVerificationError](err)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); !is || !unknown || len(failed.UnverifiedCertificates) == 0 {
		return ""
	}
	return secret.IssuerOf(failed.UnverifiedCertificates[0])
}
