package backup

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// The sample is never rewritten. Its recipients are abbreviated, so a key must still be abbreviated in the same way to match.
func TestStoredRecipientsMatchTheirKey(t *testing.T) {
	const (
		name     = "etcd-20270110T121039Z-24087b3a3c7644a9-r7.db.age"
		ownKey   = "age1agfktzjhtyyrqmyj33qettztvpeqtsrqfsy60fhum4eud7kyayrsghmyzp"
		otherKey = "age1fwewjvxflhhtrlwdy8mvauc796nceedcxn0j6nhdgfjrwv38ev0scdxl6d"
	)

	// The manifest of a snapshot in a directory has no signature, so only its content can be read, and not verified.
	m, _ := verifyManifest(nil, name, must(os.ReadFile("testdata/manifest-recipients.json")))
	if diff := cmp.Diff([]string{"age1agfktzjhtyyrqmyj"}, m.Recipients); diff != "" {
		t.Errorf("the recipients (-want +got):\n%s", diff)
	}

	for key, want := range map[string]bool{ownKey: false, otherKey: true} {
		abbreviated := snapfile.Abbreviate(must(snapfile.Recipients{key}.Read()))
		if got := m.NeedsOtherKey(abbreviated); got != want {
			t.Errorf("NeedsOtherKey(%q) = %t, want %t", abbreviated, got, want)
		}
	}
}
