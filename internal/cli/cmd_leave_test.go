package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestOnlyGroupsLeaveAtPowerOff(t *testing.T) {
	code, _, stderr := elastic(t, nil, "leave", "--at-poweroff", "--endpoints=http://127.0.0.1:1")
	if code != joiner.ExitDone || !strings.Contains(stderr, "stays a member, because --group is not set") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestSnapshotAtPowerOffHasTheSettingsOfTheHost(t *testing.T) {
	a := newApp(input{env: []string{"ELASTIC_ETCD_SNAPSHOT_RECIPIENT=age1a,age1b", "ELASTIC_ETCD_SNAPSHOT_RUN=/usr/bin/upload"}}, nil, nil)
	cmd, err := (&leaveCmd{app: a}).configuredSnapshot()
	if err != nil {
		t.Fatal(err)
	}
	save := cmd.save
	hasDefaults := save.Dir == backup.DefaultDir && save.Keep == backup.DefaultKeep
	if !hasDefaults || save.Program != "/usr/bin/upload" || !slices.Equal(save.Recipients, []string{"age1a", "age1b"}) {
		t.Errorf("got dir %q, keep %d, program %q, recipients %q", save.Dir, save.Keep, save.Program, save.Recipients)
	}
}
