package rolling

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

const restartAll = "elastic-etcd restart --all"

// rolloutHosts bootstraps a cluster with a secret. The timers of its hosts do not fire until the test calls timerEvery.
func rolloutHosts(f *systemd.Fleet, n int) (hosts []*machine.Machine) {
	f.Helper()
	var list []string
	for range n {
		m := f.BootWithIdleTimer()
		hosts, list = append(hosts, m), append(list, m.Addr)
	}

	line := secret.New().Reveal()
	for _, m := range hosts {
		m.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd)
		systemd.PutFile(m, "/root/etcd.secret", line)
		f.Shell(m, "elastic-etcd setup --secret-file etcd.secret --new --no-block --dead-after 2s --hosts "+strings.Join(list, ","), "0")
	}

	for _, m := range hosts {
		systemd.WaitActive(m)
	}

	return hosts
}

// timerEvery sets the period of the timer of maintain.
func timerEvery(m *machine.Machine, period string) {
	const timer = "elastic-etcd-maintain.timer"
	systemd.PutFile(m, "/etc/systemd/system/"+timer+".d/period.conf", fmt.Sprintf("[Timer]\nOnActiveSec=\nOnActiveSec=%s\nOnUnitInactiveSec=%[1]s\nRandomizedDelaySec=0\n", period))
	m.Shell("systemctl daemon-reload; systemctl try-restart " + timer)
}

// etcdRuns returns an ID of the present run of each host's etcd.
func etcdRuns(hosts []*machine.Machine) (ids []string) {
	for _, m := range hosts {
		ids = append(ids, systemd.EtcdProperty(m, "InvocationID"))
	}
	return ids
}

// waitAllHealthy waits until status reports that the cluster can tolerate the failure of a voter.
func waitAllHealthy(m *machine.Machine) {
	m.WaitFor("a healthy cluster", "etcd.service", func() error {
		_, err := m.Try("elastic-etcd", "status")
		return err
	})
}

// occupyPort has another program listen as soon as etcd stops, which no check foresees. It returns the HOST:PORT.
func occupyPort(m *machine.Machine) string {
	address := m.Addr + ":2390"
	systemd.PutFile(m, "/run/systemd/system/occupant.service", "[Service]\nExecStart=sleep infinity\n")
	systemd.PutFile(m, "/run/systemd/system/occupant.socket", "[Socket]\nListenStream="+address+"\n")
	systemd.PutFile(m, "/run/systemd/system/etcd.service.d/occupant.conf", "[Service]\nExecStopPost=-+systemctl start occupant.socket\n")
	m.Shell("systemctl daemon-reload")
	return address
}

// TestSystemdRolloutFaults takes restart --all through the faults that an operator meets. One host has only the
// timer, like a host with an earlier release.
func TestSystemdRolloutFaults(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := rolloutHosts(f, 3)
	a, b, c := hosts[0], hosts[1], hosts[2]
	named := func(m *machine.Machine) string { return fmt.Sprintf("host %q", m.Addr) }
	c.Run("systemctl", "mask", "--now", wakeService)
	timerEvery(a, "4s") // for doctor's samples
	timerEvery(b, "4s")
	waitAllHealthy(a)
	doctorReportsStopAndKill(f, a, b)
	before, ordered := etcdRuns(hosts), time.Now()

	// c has not published its host info, like a host with an older elastic-etcd. So this rolling restart waits.
	plan := f.Shell(a, restartAll+" --dry-run", "0", "Would restart")
	row := regexp.QuoteMeta(c.Addr) + ` +planned.*: it has not reported yet`
	if !regexp.MustCompile(row).MatchString(plan) {
		f.Errorf("got\n%swant a row that matches %#q", plan, row)
	}
	a.Run("systemd-run", "--unit=typed", "--property=KillSignal=SIGINT", "--property=StandardOutput=file:/root/typed", "elastic-etcd", "restart", "--all")
	b.WaitFor("status to show the rolling restart", "elastic-etcd-maintain.service", func() error {
		_, err := b.Try("sh", "-c", "elastic-etcd status | grep -cE '^ +("+a.Addr+"|"+b.Addr+") +waiting' | grep -x 2")
		return err
	})

	f.Shell(b, "elastic-etcd status -o json", "0", `"command": "restart --all"`, `"state": "ready"`)
	f.Shell(b, restartAll, "75", "another rolling operation is in progress", named(a))
	f.Shell(a, "systemctl stop typed; cat typed", "0", "interrupted: no host is in the middle of its step")
	f.Shell(b, restartAll+" --timeout=3s", "75", "--timeout=3s is too short", named(c)+" has not answered yet")

	forged := `{"payload":"{\"serial\":\"1\",\"task\":{\"verb\":\"restart\"}}","signatures":{"0123abcd":"00"}}`
	f.Shell(c, `eval "$(elastic-etcd client env)"; etcdctl put _elastic-etcd/order/current '`+forged+`'`, "0")
	f.Shell(c, "elastic-etcd maintain", "78", "is ignored", "but only with 0123abcd", "this host does nothing")
	if now := etcdRuns(hosts); !slices.Equal(now, before) {
		t.Fatalf("an etcd has restarted: %q, and before %q", now, before)
	}

	// The checks before a restart cannot detect a port of another program. The leader is restarted last, so the others are
	// already done when it fails. etcd opens this port before it connects to its peers, so none of systemd's retries
	// looks like a healthy member.
	timerEvery(c, "4s")
	broken := leaderAmong(f, hosts)
	others := filter.Drop(hosts, func(m *machine.Machine) bool { return m == broken })
	broken.Shell("echo ETCD_LISTEN_CLIENT_HTTP_URLS=https://" + occupyPort(broken) + " >>" + systemd.ConfigFile)
	var failed struct {
		Error  string
		Orders []struct {
			Hosts []struct{ Name, State string }
		}
	}
	out := f.Shell(others[0], restartAll+" -o json 2>/dev/null", "78")
	if err := json.Unmarshal([]byte(out), &failed); err != nil || len(failed.Orders) != 1 {
		t.Fatalf("%v: %s", err, out)
	}

	f.WantContains(failed.Error, named(broken)+" has failed")
	f.WantContains(failed.Error, "address already in use")
	halfway := etcdRuns(others)
	f.Shell(others[1], restartAll, "75", "the etcd of "+named(broken)+" is down")

	broken.Shell("sed -i /CLIENT_HTTP_URLS/d " + systemd.ConfigFile + "; systemctl daemon-reload; systemctl reset-failed etcd; systemctl restart etcd")
	waitAllHealthy(broken)
	fixed := systemd.EtcdProperty(broken, "InvocationID")
	f.Shell(broken, restartAll, "0", "resuming the unfinished rolling operation", named(broken)+" is done")
	for i, m := range others {
		hadTurn := slices.Contains(failed.Orders[0].Hosts, struct{ Name, State string }{m.Addr, "done"})
		if restarted := systemd.EtcdProperty(m, "InvocationID") != halfway[i]; restarted == hadTurn {
			t.Errorf("%s was done in the first run: %v, and has restarted in the second run: %v", m.Addr, hadTurn, restarted)
		}
	}

	if systemd.EtcdProperty(broken, "InvocationID") == fixed {
		t.Errorf("%s has not restarted", broken.Addr)
	}

	before = etcdRuns(hosts)
	b.Shell("echo ETCD_LOG_LEVEL=warn >>" + systemd.ConfigFile)
	f.Shell(a, restartAll+" --if-changed", "0", named(a)+" has nothing to do", named(b)+" is done")
	if now := etcdRuns(hosts); now[0] != before[0] || now[1] == before[1] || now[2] != before[2] {
		t.Errorf("only the second host has changed, but the runs of etcd were %q, and are %q", before, now)
	}

	doctorReportsRestarts(f, hosts, broken, ordered)

	before = etcdRuns(hosts)
	rolling := rollingRestart{f, hosts}
	rolling.endAfterHostMayProceed("SIGKILL")
	rolling.wantRestarted(before, 0)
}

func leaderAmong(f *systemd.Fleet, hosts []*machine.Machine) *machine.Machine {
	f.Helper()
	var status struct {
		Members []struct{ Name, Role string }
	}
	out := hosts[0].Shell("elastic-etcd status -o json 2>/dev/null || true")
	err := json.Unmarshal([]byte(out), &status)
	i := slices.IndexFunc(hosts, func(m *machine.Machine) bool {
		return slices.Contains(status.Members, struct{ Name, Role string }{m.Addr, "leader"})
	})

	if i < 0 {
		f.Fatalf("no leader: %v: %s", err, out)
	}

	return hosts[i]
}
