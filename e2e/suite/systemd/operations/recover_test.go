package operations

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdRecover loses two of three hosts permanently, and recovers the cluster with the command that status prints.
// Then two new hosts boot and join.
func TestSystemdRecover(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(3)
	hosts := f.Bootstrap(token, 3)
	f.WantHealthy(hosts)
	f.WriteKey(hosts[0])
	survivor, lost := hosts[0], hosts[1:]
	// The host's configuration has a shorter timeout, meant for its boot.
	command := "elastic-etcd recover --timeout=5m --lost=" + lost[0].Name + "," + lost[1].Name
	const process = "systemctl show --property=MainPID etcd"
	before := survivor.Shell(process)
	f.Shell(survivor, command+" --yes", "78", "quorum-answers")
	for _, h := range lost {
		h.PowerOff()
	}

	printed := regexp.MustCompile(`elastic-etcd recover --lost=\S+`).FindString(f.Shell(survivor, "elastic-etcd status", "75"))
	f.Shell(survivor, printed+" </dev/null", "78", "The cluster starts again with", "pass --yes")
	f.Shell(survivor, "echo n | script -qec '"+command+"' /dev/null", "78", "[y/N]", "Nothing was changed")

	const typo = "/etc/systemd/system/etcd.service.d/50-typo.conf"
	systemd.PutFile(survivor, typo, "[Service]\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd/typo\n")
	f.Shell(survivor, "systemctl daemon-reload && "+command+" --yes", "78", "its next start would use")
	survivor.Shell("rm " + typo + " && systemctl daemon-reload")

	if after := survivor.Shell(process); after != before {
		t.Fatalf("etcd had %s before the refusals, and has %s", before, after)
	}

	survivor.Run("systemctl", "disable", "etcd")
	start := time.Now()
	const killAtStart = `coproc { exec %s --yes 2>&1; }; pid=$COPROC_PID; sed '/starting etcd/q' <&$COPROC; kill -KILL $pid; wait $pid`
	said := f.Shell(survivor, fmt.Sprintf(killAtStart, command), "137")
	f.WantContains(said, "copied the data")
	f.WantContains(said, "starts again with "+survivor.Name+", on this host, as its only member\n")
	f.Shell(survivor, command, "0", "is recovered, and accepts writes")
	f.Shell(survivor, "systemctl is-enabled etcd", "0")
	f.WantKey(survivor)
	members := []*machine.Machine{survivor}
	for range lost {
		fresh := f.NewHost(token)
		fresh.Boot()
		systemd.WaitActive(fresh)
		members = append(members, fresh)
		f.WantHealthy(members)
	}

	t.Logf("%s from recover to three healthy voters", time.Since(start).Round(time.Second))
	f.WantKey(members[2])
	f.Shell(survivor, command, "0", "already recovered", "accepts writes")
	page.Pasted(t, "docs/reference/recovery-details.md", "# elastic-etcd recover verify").Check(t, survivor.Shell("elastic-etcd recover verify /var/lib/etcd/default/recovery-*.json"))
}
