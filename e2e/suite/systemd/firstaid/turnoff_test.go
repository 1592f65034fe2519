package firstaid

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

var blockLine = regexp.MustCompile(`mkdir -p [^\r\n]*`)

// TestTurnOffUnusualUnits: where systemctl disable would fail to keep etcd off, or would remove links for good, doctor
// prints a line that does neither.
func TestTurnOffUnusualUnits(t *testing.T) {
	s := newSite(t, flags)
	s.reset(3)
	for i, change := range []string{
		linkUnit,
		`sed -i '/^WantedBy=/d' "$(systemctl show -P FragmentPath etcd.service)"`,
		`printf '[Unit]\nWants=etcd.service\n[Service]\nExecStart=true\n[Install]\nWantedBy=multi-user.target\n' \
			>/etc/systemd/system/app.service && systemctl enable app.service`,
	} {
		s.wipe(s.members[i])
		s.members[i].Shell(change + " && systemctl daemon-reload")
	}

	const links = "find /etc/systemd/system -lname '*/etcd.service' | sort"
	for _, m := range s.members {
		m.Copy(s.lab.Binary(), s.installed)
		m.Shell(links + " >/root/links")
		got, _ := transcript.Narrow.Run(t, m, "elastic-etcd doctor")
		line := blockLine.FindString(got.Output)
		if line == "" {
			t.Fatalf("want a line that blocks the start in:\n%s", got)
		}

		m.Shell(line)
		wantBlocked(m)
		m.Shell(links + " | diff /root/links -")
		got, _ = transcript.Narrow.Run(t, m, "elastic-etcd doctor")
		if !strings.Contains(got.Output, "has no data") || blockLine.MatchString(got.Output) {
			t.Errorf("want a diagnosis of the missing data, without the step that is done, in:\n%s", got)
		}
	}
}
