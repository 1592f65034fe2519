package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestStoredRecordWithTokens(t *testing.T) {
	sample, err := os.ReadFile("testdata/record-with-tokens-1.json")
	if err != nil {
		t.Fatal(err)
	}
	dir := tree(t, map[string]string{recordFile: string(sample), markerFile: "N\n"})

	want := &joiner.BootstrapRecord{
		Token: "elastic-etcd-c0ffee-2", MemberID: 0xa1, Nonce: "N",
		EarlierTokens: []string{"elastic-etcd-c0ffee-1"}, FreshStart: true,
	}
	if diff := cmp.Diff(want, read(t, dir, "").Record); diff != "" {
		t.Errorf("record (-want +got):\n%s", diff)
	}
}

// A write that fails halfway must leave the tokens that other hosts have seen, and the operator's permit.
func TestInterruptedAppendKeepsTheRecord(t *testing.T) {
	for name, c := range map[string]struct{ old, next joiner.BootstrapRecord }{
		"a token":  {joiner.BootstrapRecord{Token: "one"}, joiner.BootstrapRecord{Token: "two", EarlierTokens: []string{"one"}}},
		"a permit": {joiner.BootstrapRecord{FreshStart: true}, joiner.BootstrapRecord{Token: "one", FreshStart: true}},
	} {
		dir := t.TempDir()
		write(t, dir, c.old)
		want := read(t, dir, "").Record

		// The marker in member/ is written before that of the WAL directory, which is not a directory here.
		c.next.WALMarker = true
		if err := WriteRecord(dir, filepath.Join(dir, markerFile), c.next); err == nil {
			t.Fatalf("%s: the write has succeeded", name)
		}
		if diff := cmp.Diff(want, read(t, dir, "").Record); diff != "" {
			t.Errorf("%s: record after the failure (-want +got):\n%s", name, diff)
		}
	}
}

func TestPermitEndsWithTheData(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, joiner.BootstrapRecord{FreshStart: true})
	if !read(t, dir, "").PermitsFreshStart() {
		t.Error("a new permit does not apply")
	}

	if err := os.RemoveAll(filepath.Join(dir, "member")); err != nil {
		t.Fatal(err)
	}
	if read(t, dir, "").PermitsFreshStart() {
		t.Error("the permit still applies after the data is lost")
	}
}
