//go:build long

package rolling

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
)

// TestOperationsRestart uses the command restart on the members of a cluster with a secret.
func TestOperationsRestart(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	r := &restarted{f, threeBySetup(f)}
	r.showsWhatWaits()
	r.findsEachChange()
	r.keepsSoundEtcd()
	r.reportsFailedStart()
	r.raisesQuota()
}

type restarted struct {
	*systemd.Fleet
	hosts []*machine.Machine
}

const (
	ifChanged = "elastic-etcd restart --if-changed"
)

// atOnce runs restart on all hosts at the same moment. No etcd may stop before the previous one runs again.
func (r *restarted) atOnce() {
	var all sync.WaitGroup
	for _, m := range r.hosts {
		all.Go(func() {
			out, err := m.Try("sh", "-c", ifChanged+" 2>&1")
			r.Logf("%s# %s\n%s", m.Name, ifChanged, out)
			if err != nil || !strings.Contains(out, "etcd.service has restarted") {
				r.Errorf("%s is not restarted: %v", m.Name, err)
			}
		})
	}

	all.Wait()
	var downs [][]int
	for _, m := range r.hosts {
		stops, _ := strconv.Atoi(systemd.EtcdProperty(m, "ActiveExitTimestampMonotonic"))
		starts, _ := strconv.Atoi(systemd.EtcdProperty(m, "ExecMainStartTimestampMonotonic"))
		downs = append(downs, []int{stops, starts})
	}

	slices.SortFunc(downs, slices.Compare)
	if downs[0][0] == 0 || downs[1][0] < downs[0][1] || downs[2][0] < downs[1][1] {
		r.Errorf("two members were down at once: %v", downs)
	}

	r.wantNoRestartLock()
}

func (r *restarted) wantNoRestartLock() {
	r.Helper()
	r.Shell(r.hosts[0], asAdmin+`test -z "$(etcdctl get --keys-only _elastic-etcd/hold)"`, "0")
}

func (r *restarted) wantWaiting(seenBy *machine.Machine, n int) {
	r.Helper()
	if out := r.Shell(seenBy, "elastic-etcd status", "0"); strings.Count(out, "waits for a restart") != n {
		r.Errorf("want %d members that wait", n)
	}
}

func (r *restarted) showsWhatWaits() {
	first := r.hosts[0]
	r.Shell(first, asAdmin+"etcdctl put _elastic-etcd/hosts/1234 '{}'", "0")
	for _, m := range r.hosts {
		r.ShellWithoutChange(m, ifChanged, "0", "Nothing to do") // although etcd's first start was a bootstrap
		m.Shell("echo ETCD_AUTO_COMPACTION_RETENTION=5h >>" + systemd.ConfigFile)
	}

	r.wantWaiting(first, 1)
	// Otherwise maintain would start the first snapshot, and its next run would publish it in the host info.
	first.Shell("systemctl start elastic-etcd-snapshot.service")
	for _, m := range r.hosts {
		m.Shell(runMaintain)
	}

	r.wantWaiting(first, 3)
	r.Shell(first, "elastic-etcd doctor -o json", "4", `"restart-due"`)
	r.Shell(first, asAdmin+"etcdctl get --prefix _elastic-etcd/hosts/", "0", `"heartbeat_ms":100,"election_ms":1000`, `"snapshots":`)
	r.Shell(first, "elastic-etcd status -o json", "0", `"settings have changed: auto-compaction-mode, auto-compaction-retention"`)
	r.Shell(first, asAdmin+"etcdctl get --prefix --keys-only _elastic-etcd/hosts/ | grep -c hosts", "0", "3\n")
	// maintain publishes health samples whenever a member was slow, so they are left out.
	revisions := asAdmin + `etcdctl get --prefix '' -w fields | grep -E '^"(Key|ModRevision)"' | paste - - | grep -vF ` + healthlog.Prefix
	before := first.Shell(revisions)
	if after := first.Shell(runMaintain + "; " + revisions); after != before {
		r.Errorf("an idle maintain has written: %s, then %s", before, after)
	}

	r.ShellWithoutChange(first, ifChanged+" --dry-run", "0", "Would restart etcd.service")
	r.atOnce()
	r.wantWaiting(first, 0)
	r.WantEnviron(first, "etcd.service", "ETCD_AUTO_COMPACTION_RETENTION=5h")
}

func (r *restarted) findsEachChange() {
	m := r.hosts[1]
	for _, c := range []struct{ edit, says string }{
		{"cp /usr/bin/etcd /tmp/etcd; mv /tmp/etcd /usr/bin/etcd; rm /var/lib/elastic-etcd/tls/member.pem; " + runMaintain, "Nothing to do"},
		{"cp /usr/bin/etcd /tmp/etcd; echo >>/tmp/etcd; mv /tmp/etcd /usr/bin/etcd", `the binary has changed`},
		{"echo DAEMON_ARGS=--log-level=warn >/etc/default/etcd", "log-level"},
		{`mkdir -p /etc/systemd/system/etcd.service.d; printf '[Service]\nEnvironment=GOGC=90\n' >/etc/systemd/system/etcd.service.d/gc.conf`, "changed: GOGC"},
		{"echo 'data-dir: /var/lib/etcd/default' >/etc/etcd.yml; echo ETCD_CONFIG_FILE=/etc/etcd.yml >/etc/default/etcd", "settings have changed"},
		{"echo 'snapshot-count: 5000' >>/etc/etcd.yml", "changed: snapshot-count"},
		{"elastic-etcd secret new >>/etc/elastic-etcd/secret", "the trusted CAs have changed"},
		{"rm /run/elastic-etcd/etcd.service.started", "it is not known"},
		{"systemctl stop etcd", "etcd.service has started"},
	} {
		r.Shell(m, c.edit+"; "+ifChanged, "0", c.says)
		r.Shell(m, ifChanged, "0", "Nothing to do")
	}

	m.Shell("rm /etc/default/etcd; " + runMaintain)
	r.wantWaiting(r.hosts[0], 1)
	m.Shell("systemctl restart etcd")
	systemd.RetryScript(r.hosts[0], "! elastic-etcd status | grep 'waits for a restart'") // promote has updated the host info
}

func (r *restarted) keepsSoundEtcd() {
	m := r.hosts[2]
	started := systemd.EtcdProperty(m, "InvocationID")
	m.Shell("cp " + systemd.ConfigFile + " /root/good.conf")
	for line, says := range map[string]string{
		"ETCD_HEARTBEAT_INTERVAL=fast":   "ETCD_HEARTBEAT_INTERVAL",
		"ETCD_LOG_LEVEL warn":            "has mistakes",
		"ETCD_DATA_DIR=/var/lib/etcd/a":  "/var/lib/etcd/a",
		"ETCD_CERT_FILE=/etc/missing":    "/etc/missing",
		"ELASTIC_ETCD_JOIN_STRATEGY=all": "all",
	} {
		r.Shell(m, fmt.Sprintf("echo %s >>%s; ! elastic-etcd restart", line, systemd.ConfigFile), "0", says)
		m.Shell("cp /root/good.conf " + systemd.ConfigFile)
	}

	r.hosts[1].Shell("systemctl stop etcd")
	r.Shell(m, "elastic-etcd restart --yes --timeout=3s", "75", "quorum-at-risk")
	r.Shell(m, systemd.InterruptedAt("quorum-at-risk", "elastic-etcd restart"), "75", "etcd was not restarted")
	if systemd.EtcdProperty(m, "InvocationID") != started {
		r.Error("etcd was restarted")
	}

	r.Shell(r.hosts[1], "elastic-etcd restart -o json", "0", `"action": "start"`)
	r.wantNoRestartLock()
}

func (r *restarted) reportsFailedStart() {
	m := r.hosts[2]
	r.Shell(m, "echo ETCD_LISTEN_METRICS_URLS=http://"+occupyPort(m)+" >>"+systemd.ConfigFile+"; elastic-etcd restart", "78", "etcd did not start", "address already in use")
	r.wantNoRestartLock()
	r.Shell(m, "cp /root/good.conf "+systemd.ConfigFile+"; elastic-etcd restart", "0", "its member is back")
}

func (r *restarted) raisesQuota() {
	for _, m := range r.hosts {
		m.Shell("echo ETCD_QUOTA_BACKEND_BYTES=1000000 >>" + systemd.ConfigFile)
	}
	r.atOnce()
	r.Shell(r.hosts[0], asAdmin+"for i in $(seq 50); do head -c 200000 /dev/zero | tr '\\0' x | etcdctl put k$i || break; sleep 0.1; done; etcdctl alarm list", "0", "NOSPACE")
	for _, m := range r.hosts {
		m.Shell("sed -i s/BYTES=1000000/BYTES=100000000/ " + systemd.ConfigFile)
	}
	r.atOnce()
	r.Shell(r.hosts[0], asAdmin+"etcdctl alarm disarm && etcdctl put key value", "0")
}

// threeBySetup bootstraps a cluster with a secret on three hosts with Debian's etcd. Their timers are off.
func threeBySetup(f *systemd.Fleet) (hosts []*machine.Machine) {
	f.Helper()
	var addrs []string
	for range 3 {
		m := f.BootWithIdleTimer()
		m.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd)
		hosts, addrs = append(hosts, m), append(addrs, m.Addr)
	}

	secret := hosts[0].Run("elastic-etcd", "secret", "new")
	for _, m := range hosts {
		systemd.PutFile(m, "/root/etcd.secret", secret)
		f.Shell(m, "elastic-etcd setup --no-block --secret-file etcd.secret --new --dead-after 2s --hosts "+strings.Join(addrs, ","), "0")
		m.Shell("systemctl stop elastic-etcd-maintain.timer")
	}

	for _, m := range hosts {
		systemd.WaitActive(m)
		m.WaitFor("the end of promote", "etcd.service", func() error {
			_, err := m.Try("sh", "-c", "elastic-etcd status && ! systemctl list-units --state=active,activating | grep elastic-etcd-promote")
			return err
		})
	}

	return hosts
}
