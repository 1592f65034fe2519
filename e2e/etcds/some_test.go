package etcds

import (
	"slices"
	"testing"
)

// TestSome checks that a test always gets the same version, and that all tests together cover all versions.
func TestSome(t *testing.T) {
	met := map[string]bool{}
	for name := 'A'; name <= 'Z'; name++ {
		got := Some("Test" + string(name))
		if len(got) != 1 || !slices.Equal(got, Some("Test"+string(name))) {
			t.Errorf("Test%c: %q", name, got)
		}
		met[got[0]] = true
	}
	if len(met) != len(Versions()) {
		t.Errorf("tests cover only %v", met)
	}
}

// TestSomeAll checks that AllEnv selects all versions, the oldest first.
func TestSomeAll(t *testing.T) {
	t.Setenv(AllEnv, "1")
	if got, want := Some("TestA"), []string{"2.3.8", "3.4.34", "3.5.37", "3.6.18", "3.7.5"}; !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

// TestSomeNamed checks that VersionsEnv selects versions, also those that a test does not
// choose itself.
func TestSomeNamed(t *testing.T) {
	t.Setenv(VersionsEnv, "3.5.37,2.3,3.9")
	if got, want := Some("TestA", "3.4", "3.5", "3.6"), []string{"3.5", "2.3", "3.9"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	if got, want := Some("TestA"), []string{"3.5.37", "2.3.8", "3.9"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestSince(t *testing.T) {
	got := Since("3.5")
	if !slices.Equal(got[:2], []string{"3.5", "3.6"}) || got[len(got)-1] != Newest() || len(Since("2.3")) != len(Versions()) {
		t.Errorf("since 3.5: %v, the newest is %s, all are %v", got, Newest(), Since("2.3"))
	}
}
