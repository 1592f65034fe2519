package etcdapi

import (
	"crypto/tls"
	"crypto/x509"
	"errors"

	"github.com/sttts/elastic-etcd/internal/secret"
)

// foreignSecret returns the ID of the secret that a server's certificate names as its issuer, if a
// request failed because this host does not trust it. Otherwise it returns "".
func foreignSecret(err error) string {
	failed, is := errors.AsType[*tls.CertificateVerificationError](err)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); !is || !unknown || len(failed.UnverifiedCertificates) == 0 {
		return ""
	}
	return secret.IssuerOf(failed.UnverifiedCertificates[0])
}
