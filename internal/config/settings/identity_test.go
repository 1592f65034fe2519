package settings

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

func TestKeysDuringARotation(t *testing.T) {
	both, err := secret.ParseFile("file", []byte(secret.New().Reveal()+"\n"+secret.New().Reveal()))
	if err != nil {
		t.Fatal(err)
	}

	old, next := both[0], both[1]
	certs := &membercerts.Host{Dir: membercerts.Dir(filepath.Join(t.TempDir(), "tls")), CAs: both, Names: []string{"10.0.0.1"}, Lifetime: time.Hour}
	sorted := func(all secret.CAs) []string { return slices.Sorted(slices.Values(all.IDs())) }
	for _, step := range []struct {
		name          string
		signer        *secret.CA // of the next certificate, nil for no renewal
		after         string
		file, require secret.CAs
	}{
		{"without a certificate", nil, "", both, both},
		{"it signs with the old secret", old, "", both, both},
		{"it signs with the new secret", next, old.ID, both, secret.CAs{next}},
		{"the file has lost the new secret", nil, "", secret.CAs{old}, secret.CAs{old}},
		{"it has gone back", old, "", both, both},
		{"the certificate names its own secret", old, old.ID, both, both},
	} {
		if step.signer != nil {
			certs.Signer = step.signer
			certs.After = step.after
			if _, err := certs.Renew(time.Now()); err != nil {
				t.Fatal(err)
			}
		}

		id := Identity{SecretMode: SecretIssues, CAs: step.file, Certs: certs}
		if got, want := id.SigningKeys().IDs(), sorted(step.file); !slices.Equal(got, want) {
			t.Errorf("%s: signing keys = %s, want %s", step.name, got, want)
		}
		if got, want := id.RequiredKeys().IDs(), sorted(step.require); !slices.Equal(got, want) {
			t.Errorf("%s: required keys = %s, want %s", step.name, got, want)
		}
	}
}
