package membercerts

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
)

// TestLostSecret: a secret that is removed from the file stays in use until the caller drops it.
func TestLostSecret(t *testing.T) {
	cas, err := secret.ParseFile("file", []byte(secret.New().Reveal()+"\n"+secret.New().Reveal()))
	if err != nil {
		t.Fatal(err)
	}

	old, next, now := cas[0], cas[1], time.Now()
	h := Host{Dir: Dir(filepath.Join(t.TempDir(), "tls")), CAs: cas, Names: []string{"10.0.0.1"}, Lifetime: time.Hour}
	want := func(at time.Time, signer *secret.CA, former string, trusted int) {
		t.Helper()
		if _, err := h.Renew(at); err != nil {
			t.Fatal(err)
		}
		cert, roots := h.Dir.Certificate(MemberFile), h.Dir.certificates(CAFile)
		if secret.IssuerOf(cert) != signer.ID || secret.FormerOf(cert) != former || len(roots) != trusted || !slices.ContainsFunc(roots, signer.Cert.Equal) {
			t.Fatalf("%s is signed by %s, with %d CAs", cert.Subject, cert.Issuer, len(roots))
		}
	}

	want(now, old, "", 2)
	h.CAs = cas[1:]
	want(now.Add(50*time.Minute), old, "", 2)
	h.Signer, h.After = next, old.ID
	want(now, next, old.ID, 2)
	h.Signer, h.After, h.Drop = nil, "", []string{old.ID}
	want(now.Add(50*time.Minute), next, old.ID, 1)
}

func TestStoredBefore(t *testing.T) {
	got, started := Dir("testdata/moving").LegacySettings()
	if want := map[string]string{"advertise-client-urls": "http://10.0.0.1:2379", "listen-client-urls": ""}; !started || !maps.Equal(got, want) {
		t.Errorf("%v, %v", got, started)
	}
}
