package secret

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net/netip"
	"time"
)

// The common names. etcd takes them for users, and admits only MemberName at its peer port.
const (
	MemberName = "etcd-member"
	AdminName  = "root"
)

// Backdate is how long before its issue a certificate is valid, for hosts whose clocks are behind.
const Backdate = time.Hour

// Subject says whom a certificate is for.
type Subject struct {
	name   pkix.Name
	hosts  []string // addresses and DNS names
	serves bool
}

// Member is an etcd at these addresses and DNS names. Peers check its source address against them,
// if there are any.
func Member(hosts ...string) Subject {
	return Subject{name: pkix.Name{CommonName: MemberName}, hosts: hosts, serves: true}
}

// Admin is the user root of etcd.
func Admin() Subject { return Subject{name: pkix.Name{CommonName: AdminName}} }

// Client is an application, which logs in with a password. It has no common name, because etcd's
// JSON gateway rejects one.
func Client(name string) Subject { return Subject{name: pkix.Name{Organization: []string{name}}} }

// NewKey returns a key for a certificate.
func NewKey() (*ecdsa.PrivateKey, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

// KeyPEM encodes a key.
func KeyPEM(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

// Issue signs a certificate that is valid from now for a lifetime.
func (ca *CA) Issue(s Subject, key *ecdsa.PublicKey, now time.Time, lifetime time.Duration) (*x509.Certificate, error) {
	return ca.IssueBetween(s, key, now.Add(-Backdate), now.Add(lifetime))
}

// IssueBetween signs a certificate with these dates.
func (ca *CA) IssueBetween(s Subject, key *ecdsa.PublicKey, from, until time.Time) (*x509.Certificate, error) {
	template := &x509.Certificate{
		Subject:     s.name,
		NotBefore:   from,
		NotAfter:    until,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},

		BasicConstraintsValid: true,
	}
	if s.serves {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range s.hosts {
		if ip, err := netip.ParseAddr(host); err == nil {
			template.IPAddresses = append(template.IPAddresses, ip.AsSlice())
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Cert, key, ca.key())
	if err != nil {
		return nil, fmt.Errorf("sign a certificate: %w", err)
	}
	return x509.ParseCertificate(der)
}

// ClientTLS returns the configuration of a client that is s. It signs a certificate for each
// handshake, so it needs no file. The key is dropped after that handshake, so the certificate can
// have the dates of the CA, and does not depend on any clock. The CA is the first that the server accepts.
func (all CAs) ClientTLS(s Subject) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		RootCAs:    all.Pool(),
		GetClientCertificate: func(asked *tls.CertificateRequestInfo) (pair *tls.Certificate, err error) {
			key, err := NewKey()
			if err != nil {
				return nil, err
			}
			for _, ca := range all {
				cert, err := ca.IssueBetween(s, &key.PublicKey, ca.Cert.NotBefore, ca.Cert.NotAfter)
				if err != nil {
					return nil, err
				}
				pair = &tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key, Leaf: cert}
				if asked.SupportsCertificate(pair) == nil {
					break
				}
			}
			return pair, nil
		},
	}
}
