package confwrite

import "testing"

// TestUpdate: an update keeps the operator's lines, and the position of each variable.
func TestUpdate(t *testing.T) {
	f := File{
		Earlier:   "# header\nA=1\n#B=0\n  B=1\nAB=mine\nC=1\nB=2",
		Variables: []Variable{{"B", "two words"}, {"D", "4"}},
		Drop:      []string{"A"},
	}
	want := "# header\n#B=0\nB=\"two words\"\nAB=mine\nC=1\nD=4\n"
	if got, err := f.Text(); err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
