package recovery

import (
	"encoding/json"
	"os"
	"testing"
)

// The sample is never rewritten. Its hashes cover every field, so a key that is no longer read breaks them.
func TestStoredPlanIsIntact(t *testing.T) {
	text, err := os.ReadFile("testdata/plan-unadopted-1.json")
	if err != nil {
		t.Fatal(err)
	}

	var p Plan
	if err := json.Unmarshal(text, &p); err != nil {
		t.Fatal(err)
	}
	if !p.Intact() {
		t.Errorf("the plan %s does not match its hashes", p.ID)
	}
	if !p.Chosen.Unadopted {
		t.Error("Unadopted = false, want true")
	}
}
