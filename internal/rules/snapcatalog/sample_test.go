package snapcatalog

import (
	"os"
	"testing"
)

// The sample is never rewritten. It is the timeline after two restores in a row, so its parent is not the first ancestor.
func TestStoredTimelineHasItsRoot(t *testing.T) {
	value, err := os.ReadFile("testdata/timeline-root.json")
	if err != nil {
		t.Fatal(err)
	}

	got, bootstrapped := ParseTimeline(value), Timeline{ID: "b69617eb921bb857"}
	if got.Root != bootstrapped.ID {
		t.Errorf("Root = %q, want %q", got.Root, bootstrapped.ID)
	}
	if !got.HasRootOf(bootstrapped) {
		t.Errorf("the timeline %+v does not descend from the bootstrap of %s", got, bootstrapped.ID)
	}
}
