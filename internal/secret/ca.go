package secret

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// caName is the prefix of a CA's common name. It is followed by the CA's ID.
const caName = "elastic-etcd CA "

// CA is the certificate authority of a secret.
type CA struct {
	// ID names the secret in messages. It is public: a hash of the CA's public key.
	ID   string
	Cert *x509.Certificate

	secret Secret
	key    func() *ecdsa.PrivateKey // hidden like the secret
}

// Secret returns the secret from which the CA is derived.
func (ca *CA) Secret() Secret { return ca.secret }

// CA derives the certificate authority. Its certificate has the same bytes on every host: all
// fields are fixed, and without a random source the signature is that of RFC 6979.
func (s Secret) CA() (*CA, error) {
	key, err := s.caKey()
	if err != nil {
		return nil, err
	}

	point, err := key.PublicKey.Bytes()
	if err != nil {
		return nil, err
	}

	sum := sha256.Sum256(point)
	ca := &CA{ID: idOf(point), secret: s, key: func() *ecdsa.PrivateKey { return key }}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		Subject:      pkix.Name{CommonName: caName + ca.ID},
		SubjectKeyId: sum[:20],
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // "no expiry" in RFC 5280
		KeyUsage:     x509.KeyUsageCertSign | x509.KeyUsageCRLSign,

		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
	}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("derive the CA: %w", err)
	}

	ca.Cert, err = x509.ParseCertificate(der)
	return ca, err
}

// caKey returns the first output of HKDF that is a valid P-256 key. About one output in four billion is not.
func (s Secret) caKey() (*ecdsa.PrivateKey, error) {
	for n := 0; ; n++ {
		raw, err := hkdf.Key(sha256.New, s.key(), nil, fmt.Sprintf("elastic-etcd 1 ca %d", n), keySize)
		if err != nil {
			return nil, fmt.Errorf("derive the key of the CA: %w", err)
		}
		if key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), raw); err == nil {
			return key, nil
		}
	}
}

// IssuerOf returns the ID of the secret that a certificate names as its issuer, or "" for any other CA. It does not verify
// the signature.
func IssuerOf(cert *x509.Certificate) string {
	if id, is := strings.CutPrefix(cert.Issuer.CommonName, caName); is && len(id) == 8 && strings.Trim(id, "0123456789abcdef") == "" {
		return id
	}
	return ""
}

// CAs are the CAs of a secret file, in its order. All are trusted.
type CAs []*CA

// Pool returns the CAs for verification.
func (cas CAs) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	for _, ca := range cas {
		pool.AddCert(ca.Cert)
	}
	return pool
}

// PEM returns the content of a CA file. It does not depend on the order of the secrets.
func (cas CAs) PEM() (text []byte) {
	for _, ca := range slices.SortedFunc(slices.Values(cas), func(a, b *CA) int { return strings.Compare(a.ID, b.ID) }) {
		text = append(text, CertificatePEM(ca.Cert)...)
	}
	return text
}

// SignerOf returns the CA that has signed a certificate, nil if it is none of these.
func (cas CAs) SignerOf(cert *x509.Certificate) *CA {
	for _, ca := range cas {
		if cert.CheckSignatureFrom(ca.Cert) == nil {
			return ca
		}
	}
	return nil
}

// String returns the IDs.
func (cas CAs) String() string {
	return format.Join(cas, " and ", func(ca *CA) string { return ca.ID })
}

// CertificatePEM encodes a certificate.
func CertificatePEM(cert *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})
}

// DownSinceKeys returns the keys that sign the records of how long a member has been unreachable. There is one key for
// each secret.
func (cas CAs) DownSinceKeys() [][]byte { return cas.keysFor("elastic-etcd 1 silence") }

// SuccessionKeys returns the keys that sign the statement that a restored cluster succeeds another, one key for each
// secret.
func (cas CAs) SuccessionKeys() [][]byte { return cas.keysFor("elastic-etcd 1 succession") }

func (cas CAs) keysFor(info string) (keys [][]byte) {
	for _, ca := range cas {
		key, err := hkdf.Key(sha256.New, ca.secret.key(), nil, info, keySize)
		if err == nil { // the key of the CA was derived in the same way
			keys = append(keys, key)
		}
	}
	return keys
}

// SigningKeys returns the keys that sign rolling operations, settings, the manifests of snapshots and most other records,
// by the ID of their secret. Stored signatures depend on the string from which they are derived, so it must not change.
func (cas CAs) SigningKeys() map[string][]byte {
	keys := map[string][]byte{}
	for _, ca := range cas {
		key, err := hkdf.Key(sha256.New, ca.secret.key(), nil, "elastic-etcd 1 order", keySize)
		if err == nil { // the key of the CA was derived in the same way
			keys[ca.ID] = key
		}
	}
	return keys
}
