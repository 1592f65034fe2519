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

// cause names the likely cause of a rejected knock. A member tells the true one only to its log.
// But it sends an alert for what it checks in the handshake, and just hangs up for the rest.
func (k knocker) cause(ctx context.Context, seen meeting, err error) string {
	own := k.pair.Leaf
	switch distrusted := errors.As(err, new(distrust)); {
	case distrusted && isAutoTLS(seen.member):
		return "it shows the self-signed certificate of --peer-auto-tls, which this host's etcd accepts only with --peer-auto-tls in place of its peer TLS files"
	case distrusted:
		return fmt.Sprintf("this host's etcd, with the peer CA %s, would not accept the certificate of that member: %v", k.CA, err)
	case seen.asked == nil:
		return fmt.Sprintf("%v: compare --tls-min-version, --tls-max-version and --cipher-suites of both", err)
	case own == nil:
		return "it wants a certificate of its peer CA, and --peer-auto-tls gives this host a self-signed one"
	case !k.issuedByOneOf(seen.asked.AcceptableCAs):
		return fmt.Sprintf("the certificate is from %q, which is not a CA in the member's --peer-trusted-ca-file", own.Issuer)
	case certfile.OutOfDate(err):
		return fmt.Sprintf("%v: it is valid from %s to %s", err, own.NotBefore.Format(time.RFC3339), own.NotAfter.Format(time.RFC3339))
	case !forClients(own):
		return "the certificate does not allow client use (extended key usage clientAuth)"
	case strings.Contains(err.Error(), "unknown certificate authority"):
		return fmt.Sprintf("%v: the member's --peer-trusted-ca-file has another CA than the %q that signed it", err, own.Issuer)
	case isAlert(err):
		return fmt.Sprintf("%v: probably --peer-cert-allowed-cn or --peer-cert-allowed-hostname does not admit its %s (the member's own has %s)", err, namesOf(own), namesOf(seen.member))
	}
	if from, _, _ := net.SplitHostPort(seen.from.String()); !namesSource(ctx, own, from) {
		return fmt.Sprintf("it hangs up, probably because this host connects from %s, and the certificate has only %s", from, namesOf(own))
	}
	return fmt.Sprintf("it hangs up: probably its --peer-crl-file revokes the serial number %X, or it sees another source address than the certificate names, as behind NAT", own.SerialNumber)
}

// issuedByOneOf reports whether a CA with one of these subjects is above the certificate. A
// server that names none may accept any.
func (k knocker) issuedByOneOf(subjects [][]byte) bool {
	return len(subjects) == 0 || slices.ContainsFunc(k.pair.Certificate, func(der []byte) bool {
		cert, err := x509.ParseCertificate(der)
		return err == nil && slices.ContainsFunc(subjects, func(s []byte) bool { return bytes.Equal(s, cert.RawIssuer) })
	})
}

func forClients(cert *x509.Certificate) bool {
	usages := cert.ExtKeyUsage
	return len(usages) == 0 || slices.Contains(usages, x509.ExtKeyUsageClientAuth) || slices.Contains(usages, x509.ExtKeyUsageAny)
}

// namesSource approximates etcd's check of the source address, which a certificate without
// names passes.
func namesSource(ctx context.Context, cert *x509.Certificate, from string) bool {
	if len(cert.IPAddresses)+len(cert.DNSNames) == 0 || cert.VerifyHostname(from) == nil {
		return true
	}
	return slices.ContainsFunc(cert.DNSNames, func(name string) bool {
		addresses, _ := net.DefaultResolver.LookupHost(ctx, name) // a name that does not resolve names nothing
		return slices.Contains(addresses, from)
	})
}

// namesOf describes whom a certificate is for.
func namesOf(cert *x509.Certificate) string {
	const most = 8
	names := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	return fmt.Sprintf("CN %q and names %q", cert.Subject.CommonName, names[:min(len(names), most)])
}
