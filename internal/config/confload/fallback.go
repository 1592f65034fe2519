package confload

import (
	"crypto/tls"

	"github.com/sttts/elastic-etcd/certfile"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
)

// addFallbacks lets this command reach members that do not accept certificates from the current secret. Such members still
// use another CA, or a secret that was removed from the secret file too early.
func (c completed) addFallbacks(s settings.TLS) {
	o := c.options
	admin, member := c.filesOfSecret()
	if s.Certs == nil || len(s.Certs.Trusted()) == len(s.CAs) {
		admin, member = etcdapi.TLSFiles{}, etcdapi.TLSFiles{}
	}
	clients, peers := []etcdapi.TLSFiles{admin}, []etcdapi.TLSFiles{member, o.Peer, o.Client}
	if m := c.migration; len(m.ownTLSFiles)+len(m.retained) > 0 {
		peers = append(peers, dialFiles(c.conf, c.conf.Path))
		for _, prefix := range []string{"client-", "", "peer-"} {
			clients = append(clients, etcdapi.TLSFiles{
				CA:   c.conf.Path("trusted-ca-file"),
				Cert: c.conf.Path(prefix + "cert-file"),
				Key:  c.conf.Path(prefix + "key-file"),
			})
		}
	}
	fallBack(s.ClientTLS, clients)
	fallBack(s.PeerTLS, peers)
}

// fallBack makes c also trust the CAs in these files, and present a certificate from these files to a server that
// accepts none of the secrets' CAs. It skips files that cannot be read.
func fallBack(c *tls.Config, files []etcdapi.TLSFiles) {
	if c == nil {
		return
	}
	var pairs []tls.Certificate
	for _, f := range files {
		if f.CA != "" {
			_ = certfile.AddCAs(c.RootCAs, f.CA)
		}
		if f.Cert == "" {
			continue
		}
		if pair, err := certfile.KeyPair(f.Cert, f.Key); err == nil {
			pairs = append(pairs, pair)
		}
	}
	ofSecret := c.GetClientCertificate
	c.GetClientCertificate = func(asked *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := ofSecret(asked)
		if err != nil || asked.SupportsCertificate(pair) == nil {
			return pair, err
		}
		for _, other := range pairs {
			if asked.SupportsCertificate(&other) == nil {
				return &other, nil
			}
		}
		return pair, nil
	}
}
