package records

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

func TestRowsAnswerEachQuestion(t *testing.T) {
	for _, r := range All() {
		answers := map[string]string{"Writer": r.Writer, "Content": r.Content, "Signatures": string(r.Signatures)}
		if r.Place != NotStored {
			answers["Name"] = r.Name
			answers["Deletion"] = string(r.Deletion)
			answers["Restore"] = string(r.Restore)
			answers["Removal"] = string(r.Removal)
		}
		if r.Place != NotStored && r.Signatures != Unsigned {
			answers["Rotation"] = string(r.Rotation)
		}

		for field, answer := range answers {
			if answer == "" {
				t.Errorf("the row %s needs the field %s", r, field)
			}
		}
	}
}

// TestRowsAreDistinct: with a shared kind, one record could be passed off as another.
func TestRowsAreDistinct(t *testing.T) {
	byKind := map[signed.Kind]*Record{}
	for _, r := range All() {
		if other := byKind[r.Kind]; other != nil && r.Kind != "" {
			t.Errorf("%s and %s have the same kind", r, other)
		}
		byKind[r.Kind] = r

		name := strings.ReplaceAll(r.String(), "*", "x")
		if got := Find(r.Place, name); got != r && r.Place != NotStored {
			t.Errorf("Find(%q) = %s, want %s", name, got, r)
		}
	}
}

func TestVerifyRequiresTheSignaturesOfTheRow(t *testing.T) {
	old := signed.Keys{"00000001": []byte("old")}
	both := signed.Keys{"00000001": []byte("old"), "00000002": []byte("new")}
	for r, want := range map[*Record]bool{Order: false, OrderReport: false, Unfinished: false, EmptyHost: false, Size: true, Manifest: true} {
		_, err := Verify[int](both, r, signed.SignJSON(old, r.Kind, 1))
		if got := err == nil; got != want {
			t.Errorf("%s is valid with one of two signatures: %t, want %t", r, got, want)
		}
	}
}
