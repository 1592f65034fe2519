package statedir

import (
	"slices"
	"testing"
)

// The sample is never rewritten.
func TestStoredUploadQueue(t *testing.T) {
	want := []string{"etcd-20270110T121039Z-24087b3a3c7644a9-r7.db.age"}
	if got := UploadQueueOf("testdata/uploads-1").Names(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
