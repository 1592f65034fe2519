package joiner

import (
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// The sample is never rewritten. restore --unrelated has stored it, both as a key and in the data directory. A copy that
// no longer knew that it is one would obey the markers of its original.
func TestStoredMarkerOfACopy(t *testing.T) {
	value, err := os.ReadFile("testdata/restored-copy.json")
	if err != nil {
		t.Fatal(err)
	}

	want := RecoveryMarker{
		Plan:   "restore",
		Former: []ID{0x24087b3a3c7644a9},
		Time:   time.Date(2027, 1, 10, 12, 10, 49, 0, time.UTC),
		IsCopy: true,
	}
	if diff := cmp.Diff(want, ParseRecoveryMarker(value)); diff != "" {
		t.Errorf("the marker (-want +got):\n%s", diff)
	}
}
