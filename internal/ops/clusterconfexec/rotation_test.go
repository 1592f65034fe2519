package clusterconfexec

import (
	"os"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// Late in a rotation, the host that changes a setting may have dropped the old secret already.
func TestOnlyTheNewSecretMustSignAfterTheSwitch(t *testing.T) {
	m := newMember(t)
	oldKeys := m.keys
	newKeys := secret.CAs{m.switchSecret()}.SigningKeys()

	m.put(clusterconf.RecordKey, m.record(1).Sign(oldKeys))
	if own := m.sync(SyncOptions{}); own.Exists() {
		t.Errorf("copy of a record signed with the old secret = %+v, want none", own)
	}

	m.put(clusterconf.RecordKey, m.record(2).Sign(newKeys))
	if own := m.sync(SyncOptions{}); own.Generation != 2 {
		t.Errorf("generation after a record signed with the new secret = %d, want 2", own.Generation)
	}
}

// switchSecret gives the host a second secret and a certificate from it, and returns that secret's CA.
func (m *member) switchSecret() *secret.CA {
	s := &m.World.Parts.Settings
	old := s.CAs[0]
	next, err := secret.New().CA()
	must(m.t, err)
	s.CAs = secret.CAs{next, old}

	key, err := secret.NewKey()
	must(m.t, err)
	cert, err := next.Issue(secret.Member("n1").After(old.ID), &key.PublicKey, time.Now(), time.Hour)
	must(m.t, err)
	must(m.t, os.WriteFile(s.Certs.Dir.Path(membercerts.MemberFile), secret.CertificatePEM(cert), 0o600))
	return next
}
