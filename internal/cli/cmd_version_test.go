package cli

import (
	"strings"
	"testing"
)

func TestVersion(t *testing.T) {
	for _, arg := range []string{"version", "--version", "-version"} {
		if code, stdout, _ := elastic(t, nil, arg); code != 0 || !strings.HasPrefix(stdout, "elastic-etcd ") {
			t.Errorf("%s: %d, %q", arg, code, stdout)
		}
	}
}
