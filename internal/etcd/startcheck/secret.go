package startcheck

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// secretCompatibility finds the settings with which etcd would start, but reject the certificates that are derived
// from the secret. On a host that is still migrating to the secret, these problems are only warnings.
func (c *check) secretCompatibility() {
	if c.Certs == "" {
		return
	}
	c.suitesForSecret()
	c.namesForSecret()
	if c.isOff("client-cert-auth") {
		c.warnf("client-cert-auth", "is off, so etcd does not accept the admin certificate as the user root, "+
			"and elastic-etcd cannot log in to this member once authentication is enabled: remove it")
	}
	if c.isOff("enable-grpc-gateway") {
		c.warnf("enable-grpc-gateway", "is off, so Patroni and other clients of the JSON gateway cannot use this member")
	}
}

func (c *check) isOff(flag string) bool {
	on, err := strconv.ParseBool(c.text(flag))
	return err == nil && !on
}

// usesSecretFile reports whether a setting names this file in the directory of the secret's certificates.
func (c *check) usesSecretFile(flag, file string) bool {
	s := c.settings[flag]
	return s.Text == c.Certs.Path(file) || s.onHost == c.Certs.Path(file)
}

// servesTLS reports whether a list of URLs contains an https URL, even if the list is derived or otherwise opaque.
func (c *check) servesTLS(flag string) bool {
	return strings.Contains(c.settings[flag].Text, "https://")
}

// conflictf reports a setting that conflicts with the secret. It is a failure if the conflict affects this start,
// and otherwise a warning.
func (c *check) conflictf(inEffect bool, flag, format string, args ...any) {
	if inEffect {
		c.failf(flag, format, args...)
	} else {
		c.warnf(flag, format, args...)
	}
}

// warnf reports a setting with which etcd starts and serves requests, but may not behave as the operator expects.
func (c *check) warnf(flag, format string, args ...any) {
	c.report(flag, Problem{Text: fmt.Sprintf(format, args...), Uncertain: true, Advisory: true})
}

// suitesForSecret checks the cipher suites. They can be configured only for TLS 1.2.
func (c *check) suitesForSecret() {
	suites := c.list("cipher-suites")
	if len(suites) == 0 || slices.ContainsFunc(suites, func(s string) bool { return strings.Contains(s, "_ECDSA_") }) {
		return
	}
	without13 := etcdconf.Before35(c.release, 8) && !(c.release.Minor == 4 && c.release.Patch >= 25)
	only12 := without13 || c.text("tls-max-version") == "TLS1.2"
	clientPort := c.usesSecretFile("cert-file", membercerts.MemberFile) && c.servesTLS("listen-client-urls")
	peerPort := c.usesSecretFile("peer-cert-file", membercerts.MemberFile) && c.servesTLS("listen-peer-urls")
	servesSecretCert := clientPort || peerPort
	c.conflictf(only12 && servesSecretCert, "cipher-suites",
		"has no cipher suite for the ECDSA keys of the secret, so every TLS 1.2 handshake with these keys fails: add TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")
}

const peerCN, peerHost, clientHost = "peer-cert-allowed-cn", "peer-cert-allowed-hostname", "client-cert-allowed-hostname"

// ignoresNames reports whether this etcd is known to ignore the allowed-name settings because they are in a
// configuration file.
func (c *check) ignoresNames() bool {
	return c.fromFile && c.release.Known() && !etcdconf.ReadsAllowedNames(c.release)
}

// warnIgnoredNames warns about allowed-name settings that etcd ignores, whether or not the host has a secret.
func (c *check) warnIgnoredNames() {
	if !c.ignoresNames() {
		return
	}
	for _, flag := range []string{peerCN, peerHost, clientHost} {
		if c.text(flag) != "" {
			c.warnf(flag, "is ignored by etcd %s in a configuration file, "+
				"so the port accepts every certificate that its CA has signed: remove it, or install etcd 3.5.15 or later", c.release)
		}
	}
}

// namesForSecret checks that the allowed-name settings accept the certificates that are derived from the secret.
func (c *check) namesForSecret() {
	if c.ignoresNames() {
		return
	}

	etcdHonorsNames := !c.fromFile || c.release.Known()
	isSetForSecret := c.settings[peerCN].From == etcdconf.Derived
	switch names := c.list(peerCN); {
	case isSetForSecret && c.fromFile && !c.release.Known():
		c.warnf(peerCN, "is ignored by etcd 3.5.14, whose peer port then accepts the certificates of applications, "+
			"and the version of this etcd is unknown: pass --etcd-binary or --etcd-version")
	case len(names) > 0 && !allowsMembers(names, etcdconf.Before35(c.release, 15)):
		c.conflictf(etcdHonorsNames && c.usesSecretFile("peer-cert-file", membercerts.MemberFile), peerCN,
			"does not allow %s, the name in the members' certificates from the secret: remove it", secret.MemberName)
	}

	if c.text(peerHost) != "" {
		c.conflictf(etcdHonorsNames && isSetForSecret, peerHost,
			"conflicts with the peer-cert-allowed-cn that is set for the secret, and etcd fails to start if both are set: remove it")
	}

	if c.text(clientHost) != "" {
		inEffect := etcdHonorsNames && c.usesSecretFile("trusted-ca-file", membercerts.CAFile) && c.servesTLS("listen-client-urls")
		c.conflictf(inEffect, clientHost, "rejects the admin and application certificates from the secret, because they contain no host name: remove it")
	}
}

// allowsMembers reports whether the allowed names include the name in the members' certificates. The parameter asOne
// is true for the old releases of etcd that treat the whole list as a single name.
func allowsMembers(names []string, asOne bool) bool {
	readCorrectly := len(names) == 1 || !asOne
	return readCorrectly && slices.Contains(names, secret.MemberName)
}
