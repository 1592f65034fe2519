package membercerts

import (
	"crypto/x509"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// Trusted returns the IDs of the secrets that will be in the CA file after a renewal.
func (h Host) Trusted() (ids []string) {
	for _, cert := range h.trustedCAs() {
		ids = append(ids, secret.IssuerOf(cert))
	}
	return ids
}

// trustedCAs returns the CAs of the secrets, and of secrets that were removed from the secret file but must still be
// trusted. They are sorted by ID.
func (h Host) trustedCAs() (all []*x509.Certificate) {
	for _, ca := range h.CAs {
		all = append(all, ca.Cert)
	}

	if h.CheckSecret() == nil {
		for _, cert := range h.Dir.certificates(CAFile) {
			id := secret.IssuerOf(cert)
			leaves := slices.Contains(h.Drop, id) || h.Dropped.HasID(id)
			if id != "" && h.CAs.ByID(id) == nil && !leaves {
				all = append(all, cert)
			}
		}
	}

	slices.SortFunc(all, func(a, b *x509.Certificate) int { return strings.Compare(secret.IssuerOf(a), secret.IssuerOf(b)) })
	return all
}

func (h Host) caFile() (text []byte) {
	for _, cert := range h.trustedCAs() {
		text = append(text, secret.CertificatePEM(cert)...)
	}
	return text
}

// SigningSecretID returns the ID of the secret that signed the current certificate. It returns "" if that secret was removed from
// the file and the certificate has expired or is no longer trusted.
func (h Host) SigningSecretID(now time.Time) string {
	cert := h.Dir.Certificate(MemberFile)
	if cert == nil {
		return ""
	}
	id := secret.IssuerOf(cert)
	removedButInUse := h.CAs.ByID(id) == nil && h.Dir.HasUsableCert(now) && slices.Contains(h.Trusted(), id)
	if h.CAs.SignerOf(cert) != nil || removedButInUse {
		return id
	}
	return ""
}

// FormerSecretID returns the ID of the previous secret that the current certificate records, or "" if there is none.
func (d Dir) FormerSecretID() string {
	if cert := d.Certificate(MemberFile); cert != nil {
		return secret.FormerOf(cert)
	}
	return ""
}

// formerSecretID returns the ID of the previous secret to record in the member's next certificate.
func (h Host) formerSecretID() string {
	cert := h.Dir.Certificate(MemberFile)
	isSigner := func(id string) bool { return h.Signer == nil || h.Signer.ID == id }
	keepsSigner := cert != nil && isSigner(secret.IssuerOf(cert))
	if h.After == "" && keepsSigner {
		return secret.FormerOf(cert)
	}
	return h.After
}

// LegacySettings returns the settings of etcd's last start that remain from the time before the cluster had a secret, keyed by
// flag. The result started is false if etcd has never started with the secret.
func (d Dir) LegacySettings() (settings map[string]string, started bool) {
	settings, err := atomicfile.ReadJSON[map[string]string](d.Path(statedir.BeforeFile))
	return settings, err == nil
}

// RecordStart records that etcd starts with h.LegacySettings. The file also shows that it has had a secret.
func (h Host) RecordStart() error {
	text, err := json.Marshal(h.LegacySettings)
	if h.LegacySettings == nil {
		text = []byte("{}")
	}

	if err != nil || h.Dir.has(statedir.BeforeFile, text) {
		return err
	}

	dir, err := h.Dir.open()
	if err != nil {
		return err
	}
	defer dir.close()

	return dir.write(statedir.BeforeFile, text, 0o644)
}
