package settings

import (
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// SecretMode says what a host uses the cluster's secret for.
type SecretMode int

// The modes.
const (
	NoSecret     SecretMode = iota
	SecretSigns             // --signing-secret-file: the secret signs elastic-etcd's records, and has no effect on etcd
	SecretIssues            // --secret-file: it also issues the certificates of etcd and its clients
)

func (f FleetOptions) secretMode() SecretMode {
	switch {
	case f.SecretFile != "":
		return SecretIssues
	case f.SigningSecretFile != "":
		return SecretSigns
	}
	return NoSecret
}

// Identity is how a host proves that it belongs to its cluster: the secret, and the keys and certificates that come from it.
// The mode is what the operator has configured. The other fields stay empty if the secret cannot be used.
type Identity struct {
	SecretMode    SecretMode
	SecretFile    string        // the name of the secret's file in messages
	CAs           secret.CAs    // from that file, without dropped secrets
	IgnoredSecret IgnoredSecret // a dropped secret that is still in the file

	// A member has one of these, and any other host has neither.
	Certs      *membercerts.Host // with SecretIssues, the certificates of its etcd
	SigningDir string            // with SecretSigns, what Certs.Dir would be
}

// HasSecret reports whether a secret is configured, even if it cannot be read.
func (id Identity) HasSecret() bool { return id.SecretMode != NoSecret }

// CanSign reports whether this command can sign and verify elastic-etcd's records.
func (id Identity) CanSign() bool { return id.CAs != nil }

// IssuesCertificates reports whether etcd's certificates come from the secret, so that this command can log in with one.
func (id Identity) IssuesCertificates() bool { return id.CanSign() && id.SecretMode == SecretIssues }

// SignsAsMember reports whether this host can take part in rolling operations and share the cluster's settings.
func (id Identity) SignsAsMember() bool { return id.MemberDir() != "" }

// MemberDir returns the directory for what a member with a secret keeps between runs, or "" on any other host.
func (id Identity) MemberDir() string {
	if id.Certs != nil {
		return string(id.Certs.Dir)
	}
	return id.SigningDir
}

// SigningRecord returns the file that tracks the rotations of a member's secret that only signs, or "" on any other host.
func (id Identity) SigningRecord() statedir.SigningRecord {
	return statedir.SigningRecordIn(id.SigningDir)
}

// SigningKeys returns the keys with which this host signs records, one for each secret in CAs.
func (id Identity) SigningKeys() signed.Keys { return id.CAs.SigningKeys() }

// RequiredKeys returns the keys that must all have signed a rolling operation or the cluster's settings. They are the
// SigningKeys, with one exception during a rotation: the old secret, once this host's certificate or SigningRecord shows that
// the host has switched away from it. Other hosts may have dropped the old secret already. Someone who has stolen it gains
// nothing, because a signature for the new secret is still required.
func (id Identity) RequiredKeys() signed.Keys {
	keys := id.SigningKeys()
	if id.Certs == nil {
		if len(keys) > 1 {
			delete(keys, id.SigningRecord().Read().Retired)
		}
		return keys
	}

	cert := id.Certs.Dir.Certificate(membercerts.MemberFile)
	if cert == nil {
		return keys
	}

	signer := id.CAs.SignerOf(cert)
	former := secret.FormerOf(cert)
	if signer != nil && signer.ID != former {
		delete(keys, former)
	}

	return keys
}

// ManifestKeys returns the keys for the manifests of snapshots. A secret that cannot be used is an error, because it
// would otherwise turn the verification off.
func (id Identity) ManifestKeys(formerSecretFile string) (signed.Keys, error) {
	if id.HasSecret() && !id.CanSign() {
		return nil, exit.Refused(advice.Errorf("snapshots in a bucket are signed with the secret, " +
			"which cannot be used: to see why, run `elastic-etcd check-config` as root"))
	}

	keys := id.SigningKeys()
	if formerSecretFile != "" {
		former, err := secret.ReadFile(formerSecretFile)
		if err != nil {
			return nil, exit.Usagef("--former-secret-file: %w", err)
		}
		maps.Copy(keys, former.SigningKeys())
	}

	return keys, nil
}

// IgnoredSecret describes a line of the secret file with a secret that the cluster has dropped. It is not a configuration
// error, because the host works without that secret. The zero value means that there is no such line.
type IgnoredSecret struct{ ID, Warning string }

// IgnoreDropped removes a dropped secret from CAs, unless it is the only secret. It returns a warning about that secret,
// or "" if CAs is unchanged.
func (id *Identity) IgnoreDropped(dropped secret.Dropped) (warning string) {
	warning = rotation.IgnoredLine(id.SecretFile, id.CAs, dropped)
	if warning != "" {
		id.IgnoredSecret = IgnoredSecret{id.CAs[slices.IndexFunc(id.CAs, dropped.Has)].ID, warning}
		id.CAs = id.CAs.Except(dropped)
	}
	return warning
}
