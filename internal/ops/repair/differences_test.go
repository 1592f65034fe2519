package repair

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/divergence"
)

func TestFirstDifferencesAreShown(t *testing.T) {
	all := []divergence.KeyDifference{{Name: "/b\n", Own: 9, Theirs: 9}, {Name: "/lost", Theirs: 7}}
	for i := range int64(5) {
		all = append(all, divergence.KeyDifference{Name: fmt.Sprint("/a", i), Own: 20 + i, Theirs: 21 + i})
	}

	want := `7 keys differ between this host and n2:
  "/lost": missing here, revision 7 there
  "/b\n": revision 9 here, revision 9 there, with another value
  "/a0": revision 20 here, revision 21 there
  "/a1": revision 21 here, revision 22 there
  "/a2": revision 22 here, revision 23 there
  and 2 later ones`
	if got := strings.Join(describeDifferences(all, "n2"), "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
