package confload

import (
	"strings"
	"testing"
)

func TestCheckApplyArgs(t *testing.T) {
	for args, wantValid := range map[string]bool{
		"--group --hosts a,b": true,
		"--group=false":       true,
		"--group=":            true,
		"--new= --hosts a,b":  true,
		"--group= yes":        false,
		"--group=maybe":       false,
		"--group yes":         false,
		"--hosts":             false,
	} {
		if err := checkApplyArgs(strings.Fields(args)); (err == nil) != wantValid {
			t.Errorf("checkApplyArgs(%q) = %v, want valid: %t", args, err, wantValid)
		}
	}
}
