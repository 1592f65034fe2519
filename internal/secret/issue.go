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

// The common names. etcd treats them as user names, and accepts only MemberName at its peer port.
const (
	MemberName = "etcd-member"
	AdminName  = "root"
)

// Backdate is how long before it is issued a certificate becomes valid. It allows for hosts whose clocks are behind.
const Backdate = time.Hour

// Subject says whom a certificate is for.
type Subject struct {
	name   pkix.Name
	hosts  []string // addresses and DNS names
	serves bool
}

// Member returns the subject for an etcd member with these addresses and DNS names. If there are any, peers check the
// member's source address against them.
func Member(hosts ...string) Subject {
	return Subject{name: pkix.Name{CommonName: MemberName}, hosts: hosts, serves: true}
}

// Admin returns the subject for etcd's user root.
func Admin() Subject { return Subject{name: pkix.Name{CommonName: AdminName}} }

// Client returns the subject for an application that logs in with a password. It has no common name, because etcd's JSON
// gateway rejects certificates that have one.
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

// ClientTLS returns the TLS configuration for a client with the subject s. It signs a new certificate for each handshake,
// so it needs no files. The key is discarded after the handshake, so the certificate can be valid for as long as the CA,
// and does not depend on any clock. It is signed by the first CA that the server accepts.
func (cas CAs) ClientTLS(s Subject) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		RootCAs:    cas.Pool(),
		GetClientCertificate: func(asked *tls.CertificateRequestInfo) (pair *tls.Certificate, err error) {
			key, err := NewKey()
			if err != nil {
				return nil, err
			}

			for _, ca := range cas {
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

// Login returns the subject for an application that logs in with its certificate: over gRPC, etcd uses the common name as
// the user name. The caller must make sure that the name is neither that of the members nor that of the admin.
func Login(name string) Subject {
	return Subject{name: pkix.Name{Organization: []string{name}, CommonName: name}}
}
