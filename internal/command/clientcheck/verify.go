package clientcheck

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"net"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func parseCertificates(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, cert)
		}
	}
	return all
}

func poolOf(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return pool
}

// verifyServer returns an error if every Python rejects a server's certificates, and a risk if only some do.
func (p *probe) verifyServer(host string, sent []*x509.Certificate) (risk *Finding, err error) {
	if p.isOff("verify") {
		return nil, nil
	}

	leaf := sent[0]
	options := x509.VerifyOptions{Intermediates: poolOf(slices.Concat(sent[1:], p.id.cas))}
	if p.id.cas != nil {
		options.Roots = poolOf(p.id.cas)
	}

	chains, err := leaf.Verify(options)
	if err != nil {
		return nil, err
	}

	nameErr := leaf.VerifyHostname(host)
	fallback := p.get("hostname_checks_common_name")
	mayUseCommonName := hasOnlyCommonName(leaf, host) && (!fallback.isSet() || fallback.isTrue())
	if p.isOff("verify_hostname") || (mayUseCommonName && fallback.isSet()) {
		nameErr = nil
	}

	switch {
	case nameErr != nil && !mayUseCommonName:
		return nil, nameErr
	case !slices.ContainsFunc(chains, endsAtRoot):
		top := chains[0][len(chains[0])-1]
		return &Finding{wrongCA, p.place("cacert"), "cacert lacks the root CA, so Python before 3.13 rejects the certificate of " + p.URL,
			advice.Of("append the certificate of %q, and of every CA above it", top.Issuer)}, nil
	case nameErr != nil:
		return &Finding{certName, p.hostsPlace, "the certificate of " + p.URL + " has that host only as its common name, which not every version of Python's urllib3 accepts",
			advice.Of("reissue it with the host as a subject alternative name")}, nil
	}

	return nil, nil
}

func endsAtRoot(chain []*x509.Certificate) bool {
	top := chain[len(chain)-1]
	return bytes.Equal(top.RawSubject, top.RawIssuer)
}

// hasOnlyCommonName reports whether a certificate names the host in its CN, and has no alternative name that overrides it.
func hasOnlyCommonName(cert *x509.Certificate, host string) bool {
	if len(cert.DNSNames) > 0 {
		return false
	}
	if net.ParseIP(host) != nil {
		return len(cert.IPAddresses) == 0 && cert.Subject.CommonName == host
	}
	named := x509.Certificate{DNSNames: []string{cert.Subject.CommonName}}
	return named.VerifyHostname(host) == nil
}
