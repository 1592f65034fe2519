package firstaid

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/screen"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

const restartWithoutEnd = `[Unit]
StartLimitIntervalSec=0
[Service]
Restart=always
RestartSec=`

// keepRestarting starts an etcd that fails, and lets systemd restart it without end.
func keepRestarting(m *machine.Machine, restartSec string) {
	systemd.PutFile(m, "/etc/systemd/system/etcd.service.d/restart.conf", restartWithoutEnd+restartSec+"\n")
	m.Shell("systemctl daemon-reload && systemctl start --no-block etcd.service")
	systemd.RetryScript(m, "[ $(systemctl show -P NRestarts etcd.service) -gt 1 ]")
}

// TestCrashLoop: a wiped etcd has its data directory open for a moment at each start. No diagnosis may take it for a
// running member, not even that of plan, which observes again and again until the member counts as dead.
func TestCrashLoop(t *testing.T) {
	s := newSite(t, flags)
	s.reset(3)
	m := s.members[2]
	s.wipe(m)
	m.Copy(s.lab.Binary(), s.installed)
	keepRestarting(m, "20ms")

	plan := "plan --dead-after=20s --endpoints=" + s.url(s.members[0], 2379) // like apply, it needs a source of members
	for command, want := range map[string]string{
		"status": "has lost its data",
		"doctor": "has lost its data",
		plan:     "(former-self)",
	} {
		got, _ := transcript.Narrow.Run(t, m, "elastic-etcd "+command+" --unit=etcd.service")
		screen.CheckForm(t, got.Output, true)
		if !strings.Contains(screen.OneLine(got.Output), want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}
