package confload

import (
	"crypto/x509"
	"strings"

	"github.com/sttts/elastic-etcd/certfile"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
)

// withClientFiles takes the TLS files for the client ports from etcd's settings, unless flags name them. An etcd that is
// configured with a client CA requires a certificate from every client, so no request would succeed without these files.
func withClientFiles(s settings.TLS, etcd etcdconf.Config) settings.TLS {
	ca := etcd.Path("trusted-ca-file")
	if s.Client != (etcdapi.TLSFiles{}) || ca == "" || !strings.Contains(etcd.Get("advertise-client-urls"), "https://") {
		return s
	}
	roots := x509.NewCertPool()
	if certfile.AddCAs(roots, ca) != nil {
		return s
	}
	s.Client.CA = ca
	for _, prefix := range []string{"client-", "", "peer-client-", "peer-"} {
		cert, key := prefix+"cert-file", prefix+"key-file"
		if isClientOf(roots, etcd.Path(cert), etcd.Path(key)) {
			s.Client.Cert, s.Client.Key = etcd.Path(cert), etcd.Path(key)
			break
		}
	}
	return s
}

// isClientOf reports whether a server that trusts these CAs accepts the certificate and key from a client.
func isClientOf(roots *x509.CertPool, cert, key string) bool {
	pair, err := certfile.KeyPair(cert, key)
	if err != nil {
		return false
	}
	between := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			between.AddCert(c)
		}
	}
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	return err == nil
}
