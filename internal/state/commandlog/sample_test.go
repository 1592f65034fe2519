package commandlog

import (
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
)

// The sample is never rewritten. Without its subject, a repetition of the command would be logged again.
func TestStoredEntryHasItsSubject(t *testing.T) {
	value, err := os.ReadFile("testdata/entry-subject.json")
	if err != nil {
		t.Fatal(err)
	}

	got, err := Read(t.Context(), &memory{keys: []etcdapi.Key{{Value: value}}})
	if err != nil {
		t.Fatal(err)
	}

	want := []Entry{{
		Time: time.Date(2027, 1, 10, 12, 10, 3, 630837591, time.UTC),
		Host: "db1", User: "root", Command: "resize 3", Subject: "resize",
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the entries (-want +got):\n%s", diff)
	}
}
