package joiner

import (
	"strings"
	"testing"
)

// TestNotInSnapshot: a snapshot lacks keys that exist, and none that were deleted.
func TestNotInSnapshot(t *testing.T) {
	if text := (V2Data{Keys: []string{"/service"}}).NotInSnapshot(); !strings.Contains(text, `"/service"`) {
		t.Errorf("of a key: %q", text)
	}
	if text := (V2Data{Saved: true, Logged: true}).NotInSnapshot(); text != "" {
		t.Errorf("of deleted keys: %q", text)
	}
}
