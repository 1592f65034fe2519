package startcheck

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/tlsutil"

	"github.com/sttts/elastic-etcd/internal/adapter/preflight"
	"github.com/sttts/elastic-etcd/joiner"
)

func (c *check) tls() {
	c.tlsFiles("", c.firstWithHTTPS(clientListeners))
	c.tlsFiles("peer-", c.firstWithHTTPS(peerListeners))
	c.protocols()
}

// tlsFiles checks the TLS files for either clients or peers, depending on the prefix of their flags. listener is
// the flag that contains an https URL, or "" if there is none. Without such a URL, etcd ignores the files for
// clients, but still loads the files for outgoing connections to peers.
func (c *check) tlsFiles(prefix, listener string) {
	cert, key := prefix+"cert-file", prefix+"key-file"
	if listener == "" && prefix == "" {
		return
	}

	if !c.isSet(cert) && !c.isSet(key) {
		switch {
		case c.mayBeOn(prefix + "auto-tls"): // auto-TLS replaces all other settings
		case listener != "" && c.isKnownUnset(cert):
			c.failf(listener, "has an https URL, but etcd has no certificate for it: set its %s and %s", cert, key)
		default:
			c.caFile(prefix + "trusted-ca-file")
		}
		return
	}

	c.pair(cert, key)
	if !c.is34() { // etcd 3.4 has no separate certificate for outgoing connections
		c.pair(prefix+"client-cert-file", prefix+"client-key-file")
	}

	c.caFile(prefix + "trusted-ca-file")
	if prefix != "" && c.text("peer-cert-allowed-cn") != "" && c.text("peer-cert-allowed-hostname") != "" {
		c.failf("peer-cert-allowed-cn", "and peer-cert-allowed-hostname are mutually exclusive: remove one of them")
	}

	certAuth, _ := strconv.ParseBool(c.text(prefix + "client-cert-auth"))
	requiresClientCert := certAuth || c.isSet(prefix+"trusted-ca-file")
	if listener != "" && requiresClientCert {
		c.crlFile(map[string]string{"": "client-crl-file", "peer-": "peer-crl-file"}[prefix])
	}
}

// pair checks a certificate and its key.
func (c *check) pair(certFlag, keyFlag string) {
	for _, flags := range [][2]string{{certFlag, keyFlag}, {keyFlag, certFlag}} {
		if c.isSet(flags[0]) && c.isKnownUnset(flags[1]) {
			c.failf(flags[0], "needs %s to be set as well", flags[1])
		}
	}

	cert, haveCert := c.read(certFlag)
	key, haveKey := c.read(keyFlag)
	if !haveCert || !haveKey {
		return
	}

	if _, err := tls.X509KeyPair(cert, key); err != nil {
		c.failf(keyFlag, "names %s, which etcd cannot load as the key of %s: %v", c.text(keyFlag), c.text(certFlag), err)
	}
}

// caFile checks a file of CA certificates. etcd parses every PEM block in it as a certificate.
func (c *check) caFile(flag string) {
	text, _ := c.read(flag)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		// Whether etcd accepts a malformed certificate depends on the Go version that it was built with.
		if _, err := x509.ParseCertificate(block.Bytes); err != nil && block.Type != "CERTIFICATE" {
			c.failf(flag, "names %s, which contains a %q block, but etcd accepts only certificates in this file", c.text(flag), block.Type)
			return
		}
	}
}

// crlFile checks a certificate revocation list. If etcd cannot read the list, it starts anyway, but then rejects
// everyone who presents a certificate.
func (c *check) crlFile(flag string) {
	text, ok := c.read(flag)
	if block, _ := pem.Decode(text); ok && block != nil && c.isAtLeast(6) {
		c.failf(flag, "names %s, which is PEM, and etcd %s reads only DER: convert it with openssl crl -outform DER", c.text(flag), c.version)
	}
}

// protocols checks the TLS versions and the cipher suites. etcd validates them even if it does not use TLS.
func (c *check) protocols() {
	versions := map[string]uint16{}
	for _, flag := range []string{"tls-min-version", "tls-max-version"} {
		var err error
		if versions[flag], err = tlsutil.GetTLSVersion(c.text(flag)); err != nil {
			c.failf(flag, "is %q: write TLS1.2 or TLS1.3", c.text(flag))
		}
	}

	least := versions["tls-min-version"]
	most := versions["tls-max-version"]
	if most != 0 && least > most {
		c.failf("tls-min-version", "is above tls-max-version")
	}

	suites := c.list("cipher-suites")
	if least == tls.VersionTLS13 && len(suites) > 0 {
		c.failf("cipher-suites", "cannot be set if tls-min-version is TLS1.3: remove one")
	}

	if i := slices.IndexFunc(suites, func(s string) bool { _, known := tlsutil.GetCipherSuite(s); return !known }); i >= 0 {
		c.failf("cipher-suites", "has %q, which is not the name of a cipher suite in Go, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", suites[i])
	}
}

// Certificate returns the reasons why other members would reject the peer certificates of e at these URLs, and the
// time at which the first certificate expires. The parameter own lists this host's certificate files, as given in
// elastic-etcd's flags or in the unit.
func (e Etcd) Certificate(own preflight.Files, urls []string, version joiner.Version, now time.Time) ([]joiner.Fault, time.Time) {
	c := check{Etcd: e, version: version}
	p := preflight.Peer{Files: own}
	if cert := e.path("peer-client-cert-file"); cert != "" && !c.is34() {
		p.ClientCert, p.ClientKey = cert, e.path("peer-client-key-file")
		if server := e.path("peer-cert-file"); server != "" { // own may hold the client certificate for outgoing connections
			p.Cert, p.Key = server, e.path("peer-key-file")
		}
	}
	// Anonymous means that the peers ask for no client certificate, so this member's need not be valid as one. The
	// other members are assumed to have the same settings as this one.
	p.Anonymous = c.isKnownUnset("peer-trusted-ca-file") && !c.mayBeOn("peer-client-cert-auth") && c.isSet("peer-cert-file")
	faults, expires := p.Check(urls, now)
	return slices.DeleteFunc(faults, func(f joiner.Fault) bool { return e.mayExistForEtcd(f.What) }), expires
}

// path returns the file that a flag names. It returns "" if the setting comes from an untrusted source, because
// root must not read a file that such a source has chosen.
func (e Etcd) path(flag string) string {
	if s := e.settings[flag]; s.Text != "" && !s.Untrusted {
		return cmp.Or(s.onHost, s.Text)
	}
	return ""
}

// mayExistForEtcd reports whether a file is missing for this process, but may exist when etcd starts. If it is
// certain to be missing then too, Check reports it.
func (e Etcd) mayExistForEtcd(path string) bool {
	_, err := os.Stat(path)
	if !errors.Is(err, fs.ErrNotExist) || !filepath.IsAbs(path) {
		return false
	}
	return e.hasUnknownWrapper || !e.process.seesSameFile(path)
}
