package firstaid

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

var blockLine = regexp.MustCompile(`mkdir -p [^\r\n]*`)

// TestTurnOffUnusualUnits: with these units, systemctl disable would fail to keep etcd off, or would remove links for good.
// The line that doctor prints does neither.
func TestTurnOffUnusualUnits(t *testing.T) {
	s := newSite(t, flags)
	s.reset(3)
	for i, change := range []string{
		linkUnit,
		`sed -i '/^WantedBy=/d' "$(systemctl show -P FragmentPath etcd.service)"`,
		`printf '[Unit]\nWants=etcd.service\n[Install]\nWantedBy=multi-user.target\n' \
			>/etc/systemd/system/db.target && systemctl enable db.target`,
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

// TestStoppedInstance: doctor finds an instance of a template that is down, and its line also starts the service that has
// stopped with etcd.
func TestStoppedInstance(t *testing.T) {
	s := newSite(t, flags)
	s.reset(3)
	m := s.members[2]
	m.Copy(s.lab.Binary(), s.installed)
	m.Shell(`cd /etc/systemd/system && cp "$(systemctl show -P FragmentPath etcd.service)" etcd@.service &&
		printf '[Unit]\nRequires=etcd@main.service\n[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n' >app.service &&
		systemctl disable --now etcd.service && systemctl enable etcd@main.service app.service`)

	m.Shell(`cd /etc/systemd/system && sed 's/^ExecStart=.*/Type=oneshot\nExecStart=true/' app.service >once.service &&
		systemctl enable once.service`)

	got, _ := transcript.Narrow.Run(t, m, "elastic-etcd doctor")
	line := regexp.MustCompile(`systemctl start [^\r\n]*`).FindString(got.Output)
	if !strings.Contains(line, "etcd@main.service") || strings.Contains(line, "once.service") {
		t.Fatalf("want a line that starts the instance, and no oneshot service, in:\n%s", got)
	}

	m.Shell(line + " && systemctl is-active app.service")
	s.wantKeys(m, nil)
}

// TestRemovedGoSetting: the decision runs in etcd's unit, and so has to tolerate a GODEBUG that is meant for an etcd
// compiled with an older Go.
func TestRemovedGoSetting(t *testing.T) {
	s := newSite(t, debian)
	s.reset(1)
	m := s.members[0]
	m.Copy(s.lab.Binary(), s.installed)
	m.Shell(`echo GODEBUG=x509sha1=1,tlsrsakex=1 >>/etc/default/etcd && elastic-etcd adopt --yes &&
		systemctl restart etcd.service && systemctl is-active etcd.service && elastic-etcd explain`)
	s.wantKeys(m, nil)
}

// TestOnlySurvivorIsAdopted: the other hosts can still form the old cluster again, so recover says how to keep them off.
func TestOnlySurvivorIsAdopted(t *testing.T) {
	s := newSite(t, flags)
	s.reset(3)
	lost := s.members[1].Name + "," + s.members[2].Name
	s.members[0].Copy(s.lab.Binary(), s.installed)
	s.members[0].Shell("elastic-etcd adopt --yes")

	m := loseTwoHosts(s)
	got, _ := transcript.Narrow.Run(t, m, "elastic-etcd recover --yes --lost="+lost)
	if lines := blockLine.FindAllString(got.Output, -1); len(lines) != 2 {
		t.Errorf("want the line that blocks a start both before and after the recovery in:\n%s", got)
	}
	s.wantKeys(m, nil)
}
