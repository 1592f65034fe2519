package cli

import (
	"strings"
	"testing"
)

// TestRestoreKeysUsage: an empty variable in a script must select neither all keys nor a restore of the whole cluster.
func TestRestoreKeysUsage(t *testing.T) {
	for line, message := range map[string]string{
		"--keys= --yes":                     "needs a prefix",
		"--keys= file":                      "needs a prefix",
		"--keys  --yes":                     "needs a prefix",
		"--keys --dry-run":                  "needs a prefix",
		"--keys=/a --keys= --yes":           "needs a prefix",
		"--keys=/a --at= --yes":             "--at",
		"--keys=/a --all-keys":              "either",
		"--dry-run --yes file":              "need --keys",
		"--all-keys=false file":             "need --keys",
		"--keys=/a --remote":                "do not apply",
		"--keys=/a --undo=0":                "take the ID",
		"--keys=a --undo=5 --at=3":          "cannot be used",
		"--key=/a --at=3":                   "pass --exact --keys=/a",
		"--only-missing --yes file":         "need --keys",
		"--ignore-kubernetes --yes file":    "need --keys",
		"--exact --all-keys":                "cannot be used",
		"--keys=/a --only-missing --delete": "cannot be used",
		"--keys=/a one two":                 "at most one",
	} {
		code, _, stderr := elastic(t, nil, strings.Split("restore "+line, " ")...)
		if code != 2 || !strings.Contains(stderr, message) {
			t.Errorf("%s: exit code %d, %s", line, code, stderr)
		}
	}
}

func TestCommandWithout(t *testing.T) {
	typed := "./elastic-etcd restore --at 5m --yes file -keys --at -o json --undo=3 -- --delete"
	got := strings.Join(commandWithout(restoreCommand(blankApp()), strings.Fields(typed), "at", "undo"), " ")
	if want := "./elastic-etcd restore --yes -keys=--at -o=json"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
