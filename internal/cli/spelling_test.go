package cli

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRespell(t *testing.T) {
	for typed, want := range map[string]string{
		"-v status":                       "-v=1 status",
		"status -v":                       "status -v=1",
		"config -v show":                  "config -v=1 show",
		"evict -v n3":                     "evict -v=1 n3",
		"resize --verbose 5":              "resize -v=1 5",
		"status -v --json":                "status -o=json -v=1",
		"status --output json":            "status -o=json",
		"-w json snapshot list /b":        "snapshot list -o=json /b",
		"status --write-out=table":        "status -o=text",
		"snapshot get --json -- --json /": "snapshot get -o=json -- --json /",
	} {
		if got := strings.Join(respell(blankApp().root(), strings.Fields(typed)), " "); got != want {
			t.Errorf("%q becomes %q, want %q", typed, got, want)
		}
	}
}

func TestEmptySwitchIsNotGiven(t *testing.T) {
	for typed, want := range map[string]string{
		"restore,--yes=,a.db":              "restore,a.db",
		"restore,-yes= \t,a.db":            "restore,a.db",
		"--new=,setup,--dry-run=":          "setup",
		"repair,--yes,--yes=":              "repair,--yes",
		"repair,--yes=,--yes=false":        "repair,--yes=false",
		"apply,--gate=,--name=":            "apply,--name=",
		"apply,--name,--new=":              "apply,--name,--new=",
		"snapshot,--,get, --keys-only=":    "snapshot,--,get",
		"snapshot,get,--,--yes=":           "snapshot,get,--,--yes=",
		"--discovery-insecure-transport= ": "",
	} {
		got := strings.Join(respell(blankApp().root(), strings.Split(typed, ",")), ",")
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", typed, diff)
		}
	}
}

func TestRespellLeavesAlone(t *testing.T) {
	for _, typed := range []string{
		"-v 2 status", "status -v=2", "--v 6", "-v -1", "-v=", "--name -v", "restore --keys --json", "evict -- -v", "complete status -v",
		"metrics --json", "status -w", "recover plan --output plan.json", "restore -",
	} {
		if got := strings.Join(respell(blankApp().root(), strings.Fields(typed)), " "); got != typed {
			t.Errorf("%q becomes %q", typed, got)
		}
	}
}
