package apply

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// The sample is never rewritten. The backstop of a new binary may find the record of the former one.
func TestStoredPermitIsValid(t *testing.T) {
	got, err := atomicfile.ReadJSON[run]("testdata/permit-1.json")
	if err != nil {
		t.Fatal(err)
	}

	want := run{Outcome: allowsEmpty, Runner: "etcd.service", Command: []string{"/usr/bin/elastic-etcd", "apply"},
		Invocation: "0f3c5d7e9b1a4c6d8e2f4a6b8c0d1e2f", WALDir: "/var/lib/etcd/member/wal"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the record (-want +got):\n%s", diff)
	}
	if !got.isPermitValid() {
		t.Error("a permit without a marker is not valid")
	}
}
