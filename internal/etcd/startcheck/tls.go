package startcheck

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strconv"

	"go.etcd.io/etcd/client/pkg/v3/tlsutil"
)

func (c *check) tls() {
	c.side("", c.secure(clientListeners))
	c.side("peer-", c.secure(peerListeners))
	c.protocols()
}

// side checks the files for clients or for peers, whose flags have this prefix. listener is the
// flag with an https URL, or "". Without one, etcd ignores the files for clients, but still loads
// those with which it would call a peer.
func (c *check) side(prefix, listener string) {
	cert, key := prefix+"cert-file", prefix+"key-file"
	if listener == "" && prefix == "" {
		return
	}
	if !c.given(cert) && !c.given(key) {
		switch {
		case c.mayBeOn(prefix + "auto-tls"): // it replaces all other settings
		case listener != "" && c.lacks(cert):
			c.failf(listener, "has an https URL, but etcd has no certificate for it: set its %s and %s", cert, key)
		default:
			c.authorities(prefix + "trusted-ca-file")
		}
		return
	}
	c.pair(cert, key)
	if !c.is34() { // it has no pair for calls
		c.pair(prefix+"client-cert-file", prefix+"client-key-file")
	}
	c.authorities(prefix + "trusted-ca-file")
	if prefix != "" && c.text("peer-cert-allowed-cn") != "" && c.text("peer-cert-allowed-hostname") != "" {
		c.failf("peer-cert-allowed-cn", "and peer-cert-allowed-hostname exclude each other: remove one")
	}
	asks, _ := strconv.ParseBool(c.text(prefix + "client-cert-auth"))
	if listener != "" && (asks || c.given(prefix+"trusted-ca-file")) {
		c.revocations(map[string]string{"": "client-crl-file", "peer-": "peer-crl-file"}[prefix])
	}
}

// pair checks a certificate and its key.
func (c *check) pair(certFlag, keyFlag string) {
	for _, flags := range [][2]string{{certFlag, keyFlag}, {keyFlag, certFlag}} {
		if c.given(flags[0]) && c.lacks(flags[1]) {
			c.failf(flags[0], "needs %s beside it", flags[1])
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

// authorities checks a file of CAs, in which etcd takes every PEM block for a certificate.
func (c *check) authorities(flag string) {
	text, _ := c.read(flag)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		// Whether a certificate is well-formed depends on the Go that has built etcd.
		if _, err := x509.ParseCertificate(block.Bytes); err != nil && block.Type != "CERTIFICATE" {
			c.failf(flag, "names %s, which has a block %q, and etcd takes only certificates there", c.text(flag), block.Type)
			return
		}
	}
}

// revocations checks a CRL. etcd starts without it, but then turns away all who show a certificate.
func (c *check) revocations(flag string) {
	text, ok := c.read(flag)
	if block, _ := pem.Decode(text); ok && block != nil && c.since(6) {
		c.failf(flag, "names %s, which is PEM, and etcd %s reads only DER: convert it with openssl crl -outform DER", c.text(flag), c.version)
	}
}

// protocols checks the versions of TLS and the cipher suites, which etcd does even without TLS.
func (c *check) protocols() {
	versions := map[string]uint16{}
	for _, flag := range []string{"tls-min-version", "tls-max-version"} {
		var err error
		if versions[flag], err = tlsutil.GetTLSVersion(c.text(flag)); err != nil {
			c.failf(flag, "is %q: write TLS1.2 or TLS1.3", c.text(flag))
		}
	}
	least, most := versions["tls-min-version"], versions["tls-max-version"]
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
