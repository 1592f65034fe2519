// Package membercerts stores and renews the TLS certificates that a host signs for itself with the CA from package
// secret. Private keys never leave the host and never change. A renewal therefore replaces only the certificate file,
// which etcd reloads at each handshake.
//
// A rotation replaces the secret, and so the CA, in three steps: all members trust the new CA, then all sign with it,
// and finally all drop the old one. The caller decides when this host takes a step, and says so in the fields of Host.
// The former secret is the one with which the member signed before its current one, and its certificate records that. A
// dropped secret is out of use for good, even if an old copy of the secret file brings it back. A revocation is the
// statement, signed with a secret, that this secret is dropped.
package membercerts

import (
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/account"
)

// Dir is the directory with the files.
type Dir string

// The files of a Dir.
const (
	CAFile        = "ca.pem"
	MemberFile    = "member.pem"
	MemberKeyFile = "member-key.pem"
	AdminFile     = "admin.pem"
	AdminKeyFile  = "admin-key.pem"
)

// Path returns the path of a file.
func (d Dir) Path(file string) string { return filepath.Join(string(d), file) }

// Host says which certificates a host needs.
type Host struct {
	Dir      Dir
	CAs      secret.CAs
	Names    []string        // of the member: its address first, then other addresses and DNS names
	Owner    account.Account // etcd's user, who gets the member's key
	Lifetime time.Duration
	// HostNames are the current host names of this machine. The member's certificate includes them too.
	HostNames []string
	// Signer is the CA to sign with. If it is nil, the signer of the current certificate is kept, because all members
	// must agree before that changes. A host without such a certificate uses the first CA.
	Signer *secret.CA
	// After is the ID of the secret that Signer replaces. The member's certificate records it from then on.
	After string
	// Drop are the secrets to remove from the CA file. A secret that was only removed from the secret file stays in the CA
	// file, because members may still sign with it.
	Drop []string
	// Dropped are the secrets that the cluster has dropped permanently. See Ignore.
	Dropped secret.Dropped
	// LegacySettings holds the etcd settings that remain from the time before the cluster had a secret, such as http URLs.
	// RecordStart saves them.
	LegacySettings map[string]string

	timeConfirmed bool
}

// AtConfirmedTime returns h with a note that the clock is known to be right. Use it if most members agree on the time
// that is passed to Due and Renew.
func (h Host) AtConfirmedTime() Host {
	h.timeConfirmed = true
	return h
}

// Renewal is a file that has to be written, and the reason.
type Renewal struct{ File, Why string }

// ErrOtherSecret is wrapped by the error for a directory whose certificates come from another secret.
var ErrOtherSecret = errors.New("the secret belongs to another cluster")

// CheckSecret returns an error if the CA file in the directory contains none of the secrets in h.CAs. With certificates
// from h.CAs, this host could no longer talk to its cluster.
func (h Host) CheckSecret() error {
	trusted := h.Dir.certificates(CAFile)
	ofSecrets := slices.DeleteFunc(trusted, func(cert *x509.Certificate) bool {
		return secret.IssuerOf(cert) == "" || h.Dropped.HasID(secret.IssuerOf(cert))
	})
	if len(ofSecrets) == 0 || slices.ContainsFunc(ofSecrets, func(cert *x509.Certificate) bool { return h.CAs.SignerOf(cert) != nil }) {
		return nil
	}
	return fmt.Errorf("%w: its ID is %s, but the certificates in %s were signed with the secret %s", ErrOtherSecret, h.CAs, h.Dir, secret.IssuerOf(ofSecrets[0]))
}

// identity is a certificate with its key.
type identity struct {
	certFile, keyFile string
	subject           secret.Subject
	names             []string
	owner             *account.Account // nil for the user of this process
}

func (h Host) identities() []identity {
	return []identity{
		{MemberFile, MemberKeyFile, secret.Member(h.memberNames()...).After(h.formerSecretID()), h.Names, &h.Owner},
		{AdminFile, AdminKeyFile, secret.Admin(), nil, nil},
	}
}

// signer returns the CA to sign with. It returns nil if the certificate is still in use but its secret
// was removed from the file.
func (h Host) signer(now time.Time) *secret.CA {
	if h.Signer != nil {
		return h.Signer
	}
	if id := h.SigningSecretID(now); id != "" {
		return h.CAs.ByID(id)
	}
	return h.CAs[0]
}

// Due returns what Renew would write now. It changes nothing.
func (h Host) Due(now time.Time) (due []Renewal) {
	if !h.Dir.has(CAFile, h.caFile()) {
		due = append(due, Renewal{CAFile, "it must contain the CA of " + strings.Join(h.Trusted(), " and ")})
	}

	signer := h.signer(now)
	if signer == nil {
		return due
	}

	for _, id := range h.identities() {
		if why := h.renewalReason(id, h.Dir.key(id.keyFile), signer, now); why != "" {
			due = append(due, Renewal{id.certFile, why})
		}
	}

	return due
}

// renewalReason says why a certificate must be renewed, or returns "" if it can be kept.
func (h Host) renewalReason(id identity, key *ecdsa.PrivateKey, signer *secret.CA, now time.Time) string {
	cert := h.Dir.Certificate(id.certFile)
	if cert == nil || key == nil || !key.PublicKey.Equal(cert.PublicKey) {
		return "it is missing, or does not match its key"
	}

	lacks := slices.IndexFunc(id.names, func(name string) bool { return cert.VerifyHostname(name) != nil })
	switch {
	case cert.CheckSignatureFrom(signer.Cert) != nil:
		return "it is not signed by the secret " + signer.ID
	case id.certFile == MemberFile && h.After != "" && h.After != secret.FormerOf(cert):
		return "it must record the previous secret " + h.After
	case lacks >= 0:
		return "it is not valid for " + id.names[lacks]
	case len(id.names) > 0 && addressIn(cert) != id.names[0]:
		return "this host's address is now " + id.names[0]
	case id.certFile == MemberFile && h.missingHostName(cert) != "":
		return "it is not valid for " + h.missingHostName(cert)
	}

	return h.clock(now).whyRenew(h.Dir.validity(id.certFile), h.Lifetime)
}

func (h Host) clock(now time.Time) clock {
	c := clock{now: now, confirmed: h.timeConfirmed}
	if info, err := os.Stat(h.Dir.Path(MemberKeyFile)); err == nil {
		c.keyMade = info.ModTime()
	}
	return c
}

func (d Dir) validity(file string) validity {
	if cert := d.Certificate(file); cert != nil {
		return validity{cert.NotBefore, cert.NotAfter}
	}
	return validity{}
}

// Renew writes the files that are missing or due for renewal, and returns them.
func (h Host) Renew(now time.Time) ([]Renewal, error) {
	dir, err := h.Dir.open()
	if err != nil {
		return nil, err
	}
	defer dir.close()

	due, signer := h.Due(now), h.signer(now)
	isDue := func(file string) bool {
		return slices.ContainsFunc(due, func(r Renewal) bool { return r.File == file })
	}

	if isDue(CAFile) {
		if err := dir.write(CAFile, h.caFile(), 0o644); err != nil {
			return nil, err
		}
	}

	for _, id := range h.identities() {
		key, err := dir.ensureKey(id.keyFile, id.owner)
		if err == nil && isDue(id.certFile) {
			var cert *x509.Certificate
			dates := h.clock(now).nextValidity(h.Dir.validity(id.certFile), h.Lifetime)
			if cert, err = signer.IssueBetween(id.subject, &key.PublicKey, dates.from, dates.until); err == nil {
				err = dir.write(id.certFile, secret.CertificatePEM(cert), 0o644)
			}
		}
		if err != nil {
			return nil, err
		}
	}

	return due, nil
}

// HasUsableCert reports whether etcd can start with the member's certificate as it is.
func (d Dir) HasUsableCert(now time.Time) bool {
	cert := d.Certificate(MemberFile)
	return cert != nil && now.Before(cert.NotAfter) && d.key(MemberKeyFile) != nil
}

// HasUsableCertFrom reports whether the member's certificate is usable, and was signed with one of these secrets.
func (d Dir) HasUsableCertFrom(cas secret.CAs, now time.Time) bool {
	return d.HasUsableCert(now) && cas.SignerOf(d.Certificate(MemberFile)) != nil
}

// Address returns the address that this host had when its certificate was signed, "" for none.
func (d Dir) Address() string {
	if cert := d.Certificate(MemberFile); cert != nil {
		return addressIn(cert)
	}
	return ""
}

func addressIn(cert *x509.Certificate) string {
	if len(cert.IPAddresses) == 0 {
		return ""
	}
	return cert.IPAddresses[0].String()
}

// maxExtraNames limits the names that accumulate in a certificate on a host whose name keeps changing.
const maxExtraNames = 16

// missingHostName returns a name of this host that must be added to the member's certificate, or "" if there is none.
func (h Host) missingHostName(cert *x509.Certificate) string {
	n := slices.IndexFunc(h.HostNames, func(name string) bool { return cert.VerifyHostname(name) != nil })
	if n < 0 || len(cert.DNSNames) >= len(h.Names)+maxExtraNames {
		return ""
	}
	return h.HostNames[n]
}

// memberNames returns the names for the member's next certificate. The host names come last, because a peer that finds no
// matching address looks the names up in order. A certificate that is renewed for a new host name keeps its other names,
// because otherwise a host name that alternates would cause a renewal at each change.
func (h Host) memberNames() (names []string) {
	all := slices.Concat(h.Names, h.HostNames)
	if cert := h.Dir.Certificate(MemberFile); cert != nil && h.missingHostName(cert) != "" {
		all = append(all, cert.DNSNames...)
	}
	for _, name := range all {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
