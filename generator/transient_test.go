package generator

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/coreos/go-systemd/v22/dbus"
)

// TestBesideIsTriedAgain checks that systemd restarts the transient unit after the exit status for waiting, without
// marking it as failed. Other statuses are failures. systemd must not expand variables in the command.
func TestBesideIsTriedAgain(t *testing.T) {
	got := map[string]string{}
	for _, p := range (Beside{Unit: "etcd.service", Command: []string{"/bin/x", "$y"}, Again: 75, Final: []int{6, 78}}).properties(Unit{}) {
		got[p.Name] = p.Value.String()
	}

	want := map[string]string{
		"ExecStart":                dbus.PropExecStart([]string{"/bin/x", "$$y"}, false).Value.String(),
		"Restart":                  `"on-failure"`,
		"RestartForceExitStatus":   property("", statuses([]int{75})).Value.String(),
		"SuccessExitStatus":        property("", statuses([]int{75})).Value.String(),
		"RestartPreventExitStatus": property("", statuses([]int{6, 78})).Value.String(),
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got[name] != want[name] {
			t.Errorf("%s is %s, want %s", name, got[name], want[name])
		}
	}
}

// The systemd 239 of RHEL 8 refuses a transient unit with a list of exit statuses.
func TestBesideHasNoExitCodes(t *testing.T) {
	for _, p := range (Beside{Unit: "etcd.service", Command: []string{"/bin/x"}}).properties(Unit{}) {
		if strings.HasSuffix(p.Name, "ExitStatus") || (p.Name == "Restart" && p.Value.Value() != "on-abnormal") {
			t.Errorf("the unit has %s=%s", p.Name, p.Value)
		}
	}
}
