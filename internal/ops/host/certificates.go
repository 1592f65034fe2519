package host

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Certificate is a certificate on this host that elastic-etcd does not renew.
type Certificate struct {
	Use     string // such as "etcd's peer port"
	File    string
	IsCA    bool
	Expires time.Time
	// GatewayUser is the common name with which etcd's JSON gateway logs in, if it uses this certificate.
	GatewayUser string
}

// UsedByPatroni is a value of Certificate.Use.
const UsedByPatroni = "Patroni"

// ReadCertificates returns the certificates and CAs that this host's etcd, elastic-etcd and Patroni depend on. It skips
// files that it cannot read, and those that maintain renews. Patroni's files are below root.
func ReadCertificates(s settings.Settings, root string) (all []Certificate) {
	add := func(use, cert, ca string) {
		for _, c := range readChain(use, cert, ca) {
			isRenewed := s.Certs != nil && filepath.Dir(c.File) == string(s.Certs.Dir)
			isListed := slices.ContainsFunc(all, func(o Certificate) bool { return o.File == c.File && o.Expires.Equal(c.Expires) })
			if !isRenewed && !isListed {
				all = append(all, c)
			}
		}
	}

	path := s.EtcdConf.Path
	// A file may be left over in the settings of a port without TLS.
	isPlain := func(flag string) bool {
		urls := s.EtcdConf.Get(flag)
		return strings.Contains(urls, "http://") && !strings.Contains(urls, "https://")
	}
	if !isPlain("listen-peer-urls") {
		add("etcd's peer port", path("peer-cert-file"), path("peer-trusted-ca-file"))
		add("etcd's connections to its peers", path("peer-client-cert-file"), "")
		add("etcd's connections to its peers", s.OwnCerts.Cert, s.OwnCerts.CA)
	}
	if !isPlain("listen-client-urls") {
		add("etcd's client port", path("cert-file"), path("trusted-ca-file"))
		add("etcd's JSON gateway", path("client-cert-file"), "")
		add("elastic-etcd", s.Client.Cert, s.Client.CA)
	}
	for _, c := range patroni.LocalConfigs(root) {
		add(UsedByPatroni, filepath.Join(root, c.Cert), filepath.Join(root, c.CA))
	}

	// Only with client-cert-auth does etcd take a common name for a user.
	gateway := cmp.Or(path("client-cert-file"), path("cert-file"))
	i := slices.IndexFunc(all, func(c Certificate) bool { return c.File == gateway && !c.IsCA })
	if isOn, _ := strconv.ParseBool(s.EtcdConf.Get("client-cert-auth")); isOn && i >= 0 {
		for _, cert := range parseCertificates(gateway) {
			all[i].GatewayUser = cert.Subject.CommonName
			break
		}
	}

	return all
}

// readChain returns a certificate, its intermediates, and one CA. A file of CAs may still have one that was replaced, so
// only the issuer counts, or else the CA that lasts longest.
func readChain(use, certFile, caFile string) (all []Certificate) {
	chain := parseCertificates(certFile)
	cas := parseCertificates(caFile)
	for i, cert := range chain {
		all = append(all, Certificate{Use: use, File: certFile, IsCA: i > 0, Expires: cert.NotAfter})
		issuers := filter.Keep(cas, func(ca *x509.Certificate) bool { return cert.CheckSignatureFrom(ca) == nil })
		if len(issuers) > 0 {
			cas = issuers
			break
		}
	}

	if len(cas) == 0 {
		return all
	}

	last := slices.MaxFunc(cas, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	return append(all, Certificate{Use: use, File: caFile, IsCA: true, Expires: last.NotAfter})
}

func parseCertificates(file string) (all []*x509.Certificate) {
	text, _ := boundedfile.Read(file)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, cert)
		}
	}
	return all
}
