package operations

import (
	"regexp"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdRecover loses two of three hosts permanently, and runs the commands of docs/disaster.md and of the
// recovery plan. Then two new hosts boot and join.
func TestSystemdRecover(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(3)
	hosts := f.Bootstrap(token, 3)
	f.WantHealthy(hosts)
	f.WriteKey(hosts[0])
	survivor, lost := hosts[0], hosts[1:]
	for _, h := range lost {
		h.PowerOff()
	}
	survivor.Run("systemctl", "stop", "etcd")
	survivor.Run("elastic-etcd", "recover", "collect", "--out=/root/n1.json")
	plan := survivor.Shell("cd /root && elastic-etcd recover plan --lost=" + lost[0].Name + "," + lost[1].Name + " n1.json")
	command := regexp.MustCompile(`elastic-etcd recover apply .*`).FindString(plan)
	start := time.Now()
	said := survivor.Shell("cd /root && " + command + " --timeout=5m 2>&1") // the host's configuration has a shorter timeout, meant for its boot
	page.Pasted(t, "docs/disaster.md", "# elastic-etcd recover apply").Check(t, said)
	f.WantKey(survivor)
	members := []*machine.Machine{survivor}
	for range lost {
		fresh := f.NewHost(token)
		fresh.Boot()
		systemd.WaitActive(fresh)
		members = append(members, fresh)
		f.WantHealthy(members)
	}
	t.Logf("%s from recover apply to three healthy voters", time.Since(start).Round(time.Second))
	f.WantKey(members[2])
	command = regexp.MustCompile(`elastic-etcd recover verify .*`).FindString(plan)
	page.Pasted(t, "docs/disaster.md", "# elastic-etcd recover verify").Check(t, survivor.Shell("cd /root && "+command))
}
