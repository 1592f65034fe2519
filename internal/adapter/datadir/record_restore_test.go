package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestRecordForRestore(t *testing.T) {
	dir := t.TempDir()
	sample, err := os.ReadFile("testdata/record-for-restore-1.json")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, recordFile), sample, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}

	want := joiner.BootstrapRecord{Token: "etcd-cluster", MemberID: 7, Spent: true, ForRestore: true}
	for _, when := range []string{"as stored", "after a repetition"} {
		if d, err := Read(dir, ""); err != nil || d.Record == nil || !cmp.Equal(*d.Record, want) {
			t.Errorf("%s, the record is %+v (%v), want %+v", when, d.Record, err, want)
		}
		if err := RecordForRestore(dir, "", 0); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRecordForRestoreCreatesTheDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "etcd", "data")
	if err := RecordForRestore(dir, "", 0); err != nil {
		t.Fatal(err)
	}
	if d, err := Read(dir, ""); err != nil || d.Record == nil {
		t.Errorf("there is no record: %v", err)
	}
}
