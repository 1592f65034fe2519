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

// fitsSecret finds the settings with which etcd starts, and then turns away the certificates of the
// secret. On a host that is still moving onto the secret, they are warnings.
func (c *check) fitsSecret() {
	if c.Certs == "" {
		return
	}
	c.suitesForSecret()
	c.namesForSecret()
	if c.isOff("client-cert-auth") {
		c.cautionf("client-cert-auth", "is off, so etcd does not take the admin's certificate for the user root, and elastic-etcd cannot log in at this member once auth is on: remove it")
	}
	if c.isOff("enable-grpc-gateway") {
		c.cautionf("enable-grpc-gateway", "is off, so Patroni and other clients of the JSON gateway cannot use this member")
	}
}

func (c *check) isOff(flag string) bool {
	on, err := strconv.ParseBool(c.text(flag))
	return err == nil && !on
}

// ofSecret reports whether a setting names this file of the secret's certificates.
func (c *check) ofSecret(flag, file string) bool { return c.settings[flag].Text == c.Certs.Path(file) }

// servesTLS reports whether a list of URLs has https. Unlike secure, it also reads a derived one.
func (c *check) servesTLS(flag string) bool {
	return strings.Contains(c.settings[flag].Text, "https://")
}

// clashf reports a setting that does not fit the secret: as a failure if it takes effect in this
// start, and otherwise as a warning.
func (c *check) clashf(inEffect bool, flag, format string, args ...any) {
	if inEffect {
		c.failf(flag, format, args...)
	} else {
		c.cautionf(flag, format, args...)
	}
}

// cautionf reports a setting with which etcd starts and serves, but not as the operator may expect.
func (c *check) cautionf(flag, format string, args ...any) {
	c.report(flag, Problem{Text: fmt.Sprintf(format, args...), Doubt: true, Caution: true})
}

// suitesForSecret checks the cipher suites, which only TLS 1.2 lets one choose.
func (c *check) suitesForSecret() {
	suites := c.list("cipher-suites")
	if len(suites) == 0 || slices.ContainsFunc(suites, func(s string) bool { return strings.Contains(s, "_ECDSA_") }) {
		return
	}
	without13 := etcdconf.Before35(c.release, 8) && !(c.release.Minor == 4 && c.release.Patch >= 25)
	only12 := without13 || c.text("tls-max-version") == "TLS1.2"
	clientPort := c.ofSecret("cert-file", membercerts.MemberFile) && c.servesTLS("listen-client-urls")
	peerPort := c.ofSecret("peer-cert-file", membercerts.MemberFile) && c.servesTLS("listen-peer-urls")
	c.clashf(only12 && (clientPort || peerPort), "cipher-suites",
		"has no cipher suite for the ECDSA keys of the secret, so no handshake of TLS 1.2 succeeds with them: add TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")
}

const peerCN, peerHost, clientHost = "peer-cert-allowed-cn", "peer-cert-allowed-hostname", "client-cert-allowed-hostname"

// ignoresNames reports whether etcd is known not to read the rules about names where they stand.
func (c *check) ignoresNames() bool {
	return c.fromFile && c.release.Known() && !etcdconf.ReadsAllowedNames(c.release)
}

// ignoredNames warns of such rules, with or without a secret.
func (c *check) ignoredNames() {
	if !c.ignoresNames() {
		return
	}
	for _, flag := range []string{peerCN, peerHost, clientHost} {
		if c.text(flag) != "" {
			c.cautionf(flag, "is ignored by etcd %s in a configuration file, so that port admits every certificate of its CA: remove it, or install etcd 3.5.15 or later", c.release)
		}
	}
}

// namesForSecret checks the rules about the names in certificates.
func (c *check) namesForSecret() {
	if c.ignoresNames() {
		return
	}
	read := !c.fromFile || c.release.Known()
	ourRule := c.settings[peerCN].From == etcdconf.Derived
	switch names := c.list(peerCN); {
	case ourRule && c.fromFile && !c.release.Known():
		c.cautionf(peerCN, "is lost if etcd is 3.5.14, and the peer port then admits applications: pass --etcd-binary or --etcd-version")
	case len(names) > 0 && !admitsMembers(names, etcdconf.Before35(c.release, 15)):
		c.clashf(read && c.ofSecret("peer-cert-file", membercerts.MemberFile), peerCN, "does not admit %s, the name in the members' certificates from the secret: remove it", secret.MemberName)
	}
	if c.text(peerHost) != "" {
		c.clashf(read && ourRule, peerHost, "excludes the rule about the common name that comes with the secret, and etcd ends on both: remove it")
	}
	if c.text(clientHost) != "" {
		inEffect := read && c.ofSecret("trusted-ca-file", membercerts.CAFile) && c.servesTLS("listen-client-urls")
		c.clashf(inEffect, clientHost, "turns away the certificates that the secret gives to the admin and to applications, which name no host: remove it")
	}
}

// admitsMembers reports whether the names have that of the members. Old releases take them for one name.
func admitsMembers(names []string, asOne bool) bool {
	return slices.Contains(names, secret.MemberName) && (len(names) == 1 || !asOne)
}
