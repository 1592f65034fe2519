package environ

import "testing"

func TestIsOn(t *testing.T) {
	for value, want := range map[string]bool{"true": true, "true ": true, " 1": true, "": false, "false": false, "yes": false} {
		if got := IsOn(value); got != want {
			t.Errorf("IsOn(%q) = %t, want %t", value, got, want)
		}
	}
}
