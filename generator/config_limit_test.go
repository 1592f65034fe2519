package generator

import (
	"strings"
	"testing"
)

func TestTooManySettingsAreOneError(t *testing.T) {
	for line, isSetting := range map[string]bool{"ETCD_NAME=n1\n": true, "no assignment\n": true, "# a comment\n": false} {
		err := new(Config).parse("f", []byte(strings.Repeat(line, maxSettings+1)))
		if (err != nil) != isSetting || err != nil && strings.Contains(err.Error(), "\n") {
			t.Errorf("%q: got %.200v", line, err)
		}
	}
	if err := new(Config).parse("f", []byte(strings.Repeat("ETCD_NAME=n1\n", maxSettings))); err != nil {
		t.Errorf("at the limit: %v", err)
	}
}
