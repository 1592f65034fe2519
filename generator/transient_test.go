package generator

import (
	"slices"
	"strings"
	"testing"

	"github.com/coreos/go-systemd/v22/dbus"
)

// The systemd 239 of RHEL 8 refuses a transient unit with a list of exit statuses.
func TestBesideHasNoExitCodes(t *testing.T) {
	for _, p := range (Beside{Unit: "etcd.service", Command: []string{"/bin/x"}}).properties(Unit{}) {
		if strings.HasSuffix(p.Name, "ExitStatus") || (p.Name == "Restart" && p.Value.Value() != "on-abnormal") {
			t.Errorf("the unit has %s=%s", p.Name, p.Value)
		}
	}
}

func TestBesideExpandsNoVariables(t *testing.T) {
	want := dbus.PropExecStart([]string{"/bin/x", "$$y"}, false).Value.String()
	all := Beside{Unit: "etcd.service", Command: []string{"/bin/x", "$y"}}.properties(Unit{})
	if got := all[slices.IndexFunc(all, func(p dbus.Property) bool { return p.Name == "ExecStart" })].Value.String(); got != want {
		t.Errorf("ExecStart is %s, want %s", got, want)
	}
}
