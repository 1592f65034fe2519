package snapshots

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

func TestBucketVerifiesWithTheNewSecret(t *testing.T) {
	m := newMember(t)
	next := must(secret.New().CA())
	expect := func(when, want string) {
		t.Helper()
		err := CheckBucketWith(t.Context(), m.Host.Settings(), next.ID)
		if want == "" && err != nil {
			t.Errorf("%s: got %v, want no error", when, err)
		}
		if want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want an error with %q", when, err, want)
		}
	}

	expect("without a bucket", "")

	server := m.withBucket()
	m.tick()
	m.Parts.Settings.CAs = append(m.Parts.Settings.CAs, next)
	expect("with snapshots of the old secret", "no snapshot in")

	m.etcd.Write("/a=1")
	m.etcd.Compact()
	m.tick()
	expect("after an upload with both secrets", "")

	server.SetFault(fakes3.Status(403, "AccessDenied"))
	expect("during an outage", "it is unknown")
}
