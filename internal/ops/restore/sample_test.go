package restore

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The sample is never rewritten. It is the plain text of what restore --remote uploads if the operator's key does not open
// the latest backup. A host that ignored it would encrypt its backups for that retired key.
func TestStoredNewerHasTheRetiredKey(t *testing.T) {
	content, err := os.ReadFile("testdata/newer-retired-1.json")
	if err != nil {
		t.Fatal(err)
	}

	var got Newer
	if err := json.Unmarshal(content, &got); err != nil {
		t.Fatal(err)
	}

	want := []string{"age1agfktzjhtyyrqmyj33qettztvpeqtsrqfsy60fhum4eud7kyayrsghmyzp"}
	if diff := cmp.Diff(want, got.Retired); diff != "" {
		t.Errorf("the retired keys (-want +got):\n%s", diff)
	}
}
