package membercerts

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/account"
)

// trustingBoth returns a host after the first step of a rotation.
func trustingBoth(t *testing.T) (h Host, old, next *secret.CA) {
	old, err := secret.New().CA()
	next, other := secret.New().CA()
	if err != nil || other != nil {
		t.Fatal(err, other)
	}
	h = Host{Dir: Dir(filepath.Join(t.TempDir(), "tls")), CAs: secret.CAs{old, next}, Names: []string{"10.0.0.1"}, Lifetime: time.Hour, Owner: account.Account{UID: os.Getuid(), GID: os.Getgid()}}
	renewAndRecord(t, h)
	return h, old, next
}

func renewAndRecord(t *testing.T, h Host) {
	t.Helper()
	if _, err := h.Renew(time.Now()); err != nil {
		t.Fatal(err)
	}
	if err := h.RecordDropped(); err != nil {
		t.Fatal(err)
	}
}

func TestDroppedSecretStaysOutOfTheCAFile(t *testing.T) {
	first, old, next := trustingBoth(t)
	h := first
	h.CAs, h.Signer, h.After = secret.CAs{next}, next, old.ID
	if _, left := h.RetiredSecret(); left {
		t.Fatal("the old secret has left while it is still trusted")
	}

	h.Drop = []string{old.ID}
	id, _ := h.RetiredSecret()
	h.Ignore(secret.Dropped{h.Dir.Revocation(id)})
	renewAndRecord(t, h)
	if d := h.Dir.Dropped(); len(d) != 1 || !d.Has(old) || !d[0].HasValidSignature() {
		t.Fatalf("the record has %v, want a signed entry for %s", d, old.ID)
	}

	first.Ignore(first.Dir.Dropped())
	renewAndRecord(t, first)
	if got := h.Dir.Secrets(); !slices.Equal(got, []string{next.ID}) || h.Dir.signerID() != next.ID {
		t.Errorf("with the old file, the host trusts %v and signs with %s", got, h.Dir.signerID())
	}
}

func TestGivenUpSecretIsNotDropped(t *testing.T) {
	h, old, next := trustingBoth(t)
	h.CAs, h.Signer, h.Drop = secret.CAs{old}, old, []string{next.ID}
	if id, left := h.RetiredSecret(); left {
		t.Errorf("%s is dropped", id)
	}
}

func TestWrongRecordTakesNoSecretAway(t *testing.T) {
	h, old, next := trustingBoth(t)
	for _, text := range []string{"", `{"dropped":7}`, `{"dropped":[{"id":"\u001b[2J"}]}`, `{"dropped":[{"id":"` + old.ID + `"}]}`} {
		if err := os.WriteFile(h.Dir.Path(statedir.DroppedFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if d := h.Dir.Dropped(); len(d) > 0 {
			t.Errorf("%s drops %v", text, d.IDs())
		}
	}
	if h.Ignore(secret.Dropped{old.Revocation(), next.Revocation()}); len(h.CAs) != 2 {
		t.Errorf("a record of all secrets leaves %v", h.CAs)
	}
}

// The sample is never rewritten: every later release must read it.
func TestDroppedSample(t *testing.T) {
	dir := Dir("testdata/rotating")
	d := dir.Dropped()
	if !slices.Equal(d.IDs(), []string{"5e1c07aa", "ca34be25"}) || !d[1].HasValidSignature() || !dir.Revocation("59873454").HasValidSignature() {
		t.Errorf("the sample has %v", d)
	}
}
