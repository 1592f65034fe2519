package hookunits

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
)

func TestOwnTimerIsFoundAfterTheHookHasStartedIt(t *testing.T) {
	const post = "ExecStartPost=+systemctl start --no-block " + maintainTimer
	for _, c := range []struct {
		line, dropIn string
		want         bool
	}{
		{post, "", true},
		{"", `ExecStartPre=-/bin/sh -c 'sync; /bin/systemctl enable --runtime --now ` + maintainTimer + `'`, true},
		{"", "", false},
		{"#" + post, "", false},
		{post, "ExecStartPost=", false},
		{"ExecStartPost=systemctl start " + snapshotTimer, "", false},
		{`ExecStartPost=sh -c "systemctl start app && systemctl stop ` + maintainTimer + `"`, "", false},
	} {
		root, u := t.TempDir(), generator.Unit{Name: "etcd.service", File: "/unit", DropIns: []string{"/drop-in"}}
		err := errors.Join(os.WriteFile(filepath.Join(root, u.File), []byte("[Service]\n"+c.line+"\n"), 0o600),
			os.WriteFile(filepath.Join(root, u.DropIns[0]), []byte("[Service]\n"+c.dropIn+"\n"), 0o600),
			hookstate.Owner{Unit: u.Name, Scope: hookstate.Renewal}.Save(root),
			hookstate.GeneratorInput{Unit: u.Name, Timers: []string{maintainTimer}}.Save(root),
			RecordOwnTimer(root, u))
		if got := hookstate.ReadOwner(root).FoundTimerOn; err != nil || got != c.want {
			t.Errorf("with %q and the drop-in %q, the timer is the operator's: %t (%v), want %t",
				c.line, c.dropIn, got, err, c.want)
		}
	}
}
