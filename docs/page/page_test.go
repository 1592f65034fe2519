package page

import (
	"slices"
	"testing"
)

func TestParse(t *testing.T) {
	b := parse("a.md", "1. Run:\n  ```console\n  $ a \\\n   b\n  out\n  # cat <<END\n  in\n  END\n  ```\n")[0]
	if b.Place != "a.md:2" || b.Output != "out\n" || !slices.Equal(b.Commands, []string{"a \\\n b", "cat <<END\nin\nEND"}) {
		t.Errorf("got %q", b)
	}
}

func TestCompare(t *testing.T) {
	for _, c := range []struct {
		page, got string
		same      bool
	}{
		{"n1  at 10.0.0.1:2379 for 3s", "n2 at 127.1.2.3:2379 for 1m0.5s", true},
		{"10.0.0.1:2379", "10.0.0.1:2380", false},
		{"exit=75", "exit=78", false},
		{"a", "", false},
		{"a", "a\nb", false},
		{"a\nb", "b\na", false},
		{"a\nd", "a\nb\nc\nd", false},
		{"a\n...\nd", "a\nb\nc\nd", true},
		{"a\n...\nd", "a\nb\nc", false},
		{"11111111 voter\n22222222 leader", "33333333 leader\n44444444 voter", true},
		{"12:00:00.000 info a", "13:00:00.000 info b\n13:00:01.000 info a", true},
		{"12:00:00.000 info a", "13:00:00.000 info b", false},
	} {
		if err := (Block{Output: c.page}).Compare(c.got); (err == nil) != c.same {
			t.Errorf("%q and %q: %v", c.page, c.got, err)
		}
	}
}
