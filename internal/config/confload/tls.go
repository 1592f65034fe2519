package confload

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/adapter/preflight"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/util/certfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// withTLS returns the settings with the certificates for the requests of this command.
func (c completed) withTLS(s settings.Settings) (_ settings.Settings, err error) {
	if s, err = c.withSigningSecret(s); err != nil {
		return s, err
	}
	if s, err = c.withSecret(s); err != nil {
		return s, err
	}
	if s.TLS, err = c.withClientCerts(s.TLS, s.Identity); err != nil {
		return s, err
	}
	return s, c.checkPrivate("secret-file", c.options.Fleet.SecretFile)
}

// withTLSToStart is like withTLS, for a start. A member with data starts with its existing certificates, even if the
// secret is unusable.
func (c completed) withTLSToStart(s settings.Settings) (settings.Settings, error) {
	if c.migration.earlyWarning != "" {
		s.Warnings = append(s.Warnings, c.migration.earlyWarning)
	}

	s, wrong := c.withSigningSecret(s)
	if wrong != nil {
		if !datadir.HasData(s.Policy.DataDir, s.Policy.WALDir) {
			return s, wrong
		}
		s.Warnings = append(s.Warnings, wrong.Error())
	}

	s, wrong = c.withSecret(s)
	if wrong == nil {
		wrong = c.checkPrivate("secret-file", c.options.Fleet.SecretFile)
	}

	if wrong != nil {
		if !datadir.HasData(s.Policy.DataDir, s.Policy.WALDir) {
			return s, wrong
		}
		if s.CAs == nil && !c.self.certs.HasUsableCert(time.Now()) {
			return s, temporaryIfExpired(c.self.certs, time.Now(), wrong)
		}
		s.Warnings = append(s.Warnings, wrong.Error())
		if s.CAs == nil && c.options.Client.Cert == "" {
			// Without the secret, no client certificate can be signed in memory, so use the one on the disk.
			s.Client, _ = c.filesOfSecret()
		}
	}

	if c.purpose == Start {
		if err := Renew(s.Certs); err != nil {
			return s, err
		}
	}

	var err error
	if s.TLS, err = c.withClientCerts(s.TLS, s.Identity); err != nil {
		return s, err
	}

	s.OwnCerts, s.Dialer = c.peerFilesToCheck(), dialer(c.conf, c.options, s.Policy.PeerURLs)
	useEtcdCiphers(s.Dialer, c.confOrEnviron())
	if s.Certs != nil && s.PeerTLS != nil && len(s.Certs.Due(time.Now())) > 0 { // the start replaces the files
		s.OwnCerts = preflight.Files{}
		s.Dialer = &etcdapi.PeerDialer{Unsigned: true, From: s.Dialer.From}
	}

	return s, nil
}

// withClientCerts selects the client certificates for this command's requests. In order of preference, they come from
// the flags, from the secret, or from etcd's own files.
func (c completed) withClientCerts(t settings.TLS, id settings.Identity) (settings.TLS, error) {
	t = withPeerAccess(t, c.conf, c.options)
	if id.IssuesCertificates() {
		var err error
		if t, err = c.withInMemoryCerts(t, id.CAs); err != nil {
			return t, err
		}
		c.addFallbacks(t, id)
		t.OwnCAFiles = c.ownCAFiles()
	}

	if t.Client == (etcdapi.TLSFiles{}) {
		t.Client = ClientFilesOf(c.conf)
	}

	return t, nil
}

// peerFilesToCheck returns the peer TLS files that the flags name, or else those of etcd.
func (c completed) peerFilesToCheck() preflight.Files {
	if given := preflight.Files(c.options.Peer); given != (preflight.Files{}) {
		return given
	}
	return preflight.Files{CA: c.conf.Path("peer-trusted-ca-file"), Cert: c.conf.Path("peer-cert-file"), Key: c.conf.Path("peer-key-file")}
}

// Renew renews the certificates that are due before a start. A failure is ignored if etcd can start with its existing
// certificates, because the maintenance timer retries the renewal and reports the error. certs may be nil.
func Renew(certs *membercerts.Host) error {
	if certs == nil {
		return nil
	}
	if _, err := certs.Renew(time.Now()); err != nil && !certs.Dir.HasUsableCertFrom(certs.CAs, time.Now()) {
		return temporaryIfExpired(certs.Dir, time.Now(), exit.WriteFailed(fmt.Errorf("sign this host's certificates: %w", err)))
	}
	return nil
}

// temporaryIfExpired takes the error that explains why no certificate can be signed. If the current certificate has
// expired, it makes that error temporary, because the clock may only be ahead. Otherwise it returns the error
// unchanged.
func temporaryIfExpired(dir membercerts.Dir, now time.Time, why error) error {
	cert := dir.Certificate(membercerts.MemberFile)
	if cert == nil || !now.After(cert.NotAfter) {
		return why
	}
	return exit.NotNow(fmt.Errorf("%s %w, and cannot be renewed: %s", dir.Path(membercerts.MemberFile), certfile.InDate(cert, now), why.Error()))
}

// ClientFilesOf returns the TLS files in etcd's settings with which a command reaches the client ports, if no flag names
// any. An etcd that is configured with a client CA requires a certificate from every client, so no request would succeed
// without these files.
func ClientFilesOf(etcd etcdconf.Config) etcdapi.TLSFiles {
	ca := etcd.Path("trusted-ca-file")
	if ca == "" || !strings.Contains(etcd.Get("advertise-client-urls"), "https://") {
		return etcdapi.TLSFiles{}
	}

	roots := x509.NewCertPool()
	if err := certfile.AddCAs(roots, ca); err != nil {
		return etcdapi.TLSFiles{}
	}

	for _, prefix := range []string{"client-", "", "peer-client-", "peer-"} {
		files := etcdapi.TLSFiles{CA: ca, Cert: etcd.Path(prefix + "cert-file"), Key: etcd.Path(prefix + "key-file")}
		if isClientOf(roots, files.Cert, files.Key) {
			return files
		}
	}

	return etcdapi.TLSFiles{CA: ca}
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

// addFallbacks lets this command reach members that do not accept certificates from the current secret. Such members still
// use another CA, or a secret that was removed from the secret file too early.
func (c completed) addFallbacks(s settings.TLS, id settings.Identity) {
	o := c.options
	admin, member := c.filesOfSecret()
	if id.Certs == nil || len(id.Certs.Trusted()) == len(id.CAs) {
		admin = etcdapi.TLSFiles{}
		member = etcdapi.TLSFiles{}
	}

	clients := []etcdapi.TLSFiles{admin}
	peers := []etcdapi.TLSFiles{member, o.Peer, o.Client}
	if m := c.migration; len(m.ownTLSFiles)+len(m.retained) > 0 {
		peers = append(peers, dialFiles(c.conf, c.conf.Path))
		clients = append(clients, ClientFilesOf(c.conf)) // first, because the others may be valid only for a server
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
