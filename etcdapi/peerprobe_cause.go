package etcdapi

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/certfile"
)

// likelyCause explains why a member probably rejected the probe. The member writes the real cause only to
// its own log. There is one clue: it sends a TLS alert if a check during the handshake fails, and simply
// closes the connection if a later check fails.
func (k peerProber) likelyCause(ctx context.Context, seen connectionFacts, err error) string {
	own := k.pair.Leaf
	switch distrusted := errors.As(err, new(untrustedPeerError)); {
	case distrusted && isAutoTLS(seen.member):
		return "it presents a self-signed certificate from --peer-auto-tls, which this host's etcd accepts only if it also uses --peer-auto-tls instead of its peer TLS files"
	case distrusted:
		return fmt.Sprintf("this host's etcd, with the peer CA %s, would not accept the certificate of that member: %v", k.CA, err)
	case seen.asked == nil:
		return fmt.Sprintf("%v: compare --tls-min-version, --tls-max-version and --cipher-suites on both hosts", err)
	case own == nil:
		return "it requires a certificate signed by its peer CA, but this host uses --peer-auto-tls and so has a self-signed one"
	case !k.issuedByOneOf(seen.asked.AcceptableCAs):
		return fmt.Sprintf("the certificate is from %q, which is not a CA in the member's --peer-trusted-ca-file", own.Issuer)
	case certfile.OutOfDate(err):
		return fmt.Sprintf("%v: it is valid from %s to %s", err, own.NotBefore.Format(time.RFC3339), own.NotAfter.Format(time.RFC3339))
	case !allowsClientAuth(own):
		return "the certificate does not allow client use (extended key usage clientAuth)"
	case strings.Contains(err.Error(), "unknown certificate authority"):
		return fmt.Sprintf("%v: the member's --peer-trusted-ca-file has another CA than the %q that signed this host's certificate", err, own.Issuer)
	case isAlert(err):
		return fmt.Sprintf("%v: probably --peer-cert-allowed-cn or --peer-cert-allowed-hostname does not allow this host's %s (the member's own certificate has %s)", err, namesOf(own), namesOf(seen.member))
	}
	if from, _, _ := net.SplitHostPort(seen.from.String()); !coversSource(ctx, own, from) {
		return fmt.Sprintf("it closes the connection, probably because this host connects from %s, and the certificate has only %s", from, namesOf(own))
	}
	return fmt.Sprintf("it closes the connection: probably its --peer-crl-file revokes the serial number %X, or it sees a source address that the certificate does not name, for example because of NAT", own.SerialNumber)
}

// issuedByOneOf reports whether a certificate in this host's chain was issued by a CA with one of these
// subjects. It returns true for an empty list, because a server that lists no CA may accept any.
func (k peerProber) issuedByOneOf(subjects [][]byte) bool {
	return len(subjects) == 0 || slices.ContainsFunc(k.pair.Certificate, func(der []byte) bool {
		cert, err := x509.ParseCertificate(der)
		return err == nil && slices.ContainsFunc(subjects, func(s []byte) bool { return bytes.Equal(s, cert.RawIssuer) })
	})
}

func allowsClientAuth(cert *x509.Certificate) bool {
	usages := cert.ExtKeyUsage
	return len(usages) == 0 || slices.Contains(usages, x509.ExtKeyUsageClientAuth) || slices.Contains(usages, x509.ExtKeyUsageAny)
}

// coversSource approximates etcd's check that a certificate names the source address of the connection. A
// certificate without any names passes.
func coversSource(ctx context.Context, cert *x509.Certificate, from string) bool {
	if len(cert.IPAddresses)+len(cert.DNSNames) == 0 || cert.VerifyHostname(from) == nil {
		return true
	}
	return slices.ContainsFunc(cert.DNSNames, func(name string) bool {
		addresses, _ := net.DefaultResolver.LookupHost(ctx, name) // a name that does not resolve matches no address
		return slices.Contains(addresses, from)
	})
}

// namesOf formats the common name and the alternative names of a certificate for a message.
func namesOf(cert *x509.Certificate) string {
	const most = 8
	names := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	return fmt.Sprintf("CN %q and names %q", cert.Subject.CommonName, names[:min(len(names), most)])
}
