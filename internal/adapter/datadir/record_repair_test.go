package datadir

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestRecordOfRepair(t *testing.T) {
	repair := joiner.RepairRecord{Time: time.Date(2027, 1, 9, 3, 12, 45, 0, time.UTC), IsUnasked: true}
	want := &joiner.BootstrapRecord{Token: "t", MemberID: 0x2a, Spent: true, Repair: &repair}

	for name, write := range map[string]func(dir string) error{
		"the stored sample": func(dir string) error {
			sample, err := os.ReadFile("testdata/record-of-repair-1.json")
			if err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(dir, recordFile), sample, 0o600)
		},
		"without a record": func(dir string) error { return RecordRepair(dir, "t", 0x2a, repair) },
		"over the spent record of the same member": func(dir string) error {
			if err := RecordRun(dir, "t", 0x2a); err != nil {
				return err
			}
			return RecordRepair(dir, "t", 0x2a, repair)
		},
	} {
		dir := t.TempDir()
		if err := write(dir); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		d, err := Read(dir, "")
		if diff := cmp.Diff(want, d.Record); err != nil || diff != "" {
			t.Errorf("%s: got the error %v, and (-want +got):\n%s", name, err, diff)
		}
	}
}
