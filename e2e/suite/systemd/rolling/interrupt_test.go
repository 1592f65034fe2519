package rolling

import (
	"slices"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// rollingRestart runs restart --all in the background on the first host.
type rollingRestart struct {
	*systemd.Fleet
	hosts []*machine.Machine
}

func (r rollingRestart) await(m *machine.Machine, script string) {
	m.WaitFor(script, "elastic-etcd-maintain.service", func() error {
		_, err := m.Try("sh", "-c", script)
		return err
	})
}

func (r rollingRestart) start() {
	r.hosts[0].Run("systemd-run", "--unit=rolling", "--collect", "--property=StandardOutput=truncate:/root/rolling", "elastic-etcd", "restart", "--all")
}

func (r rollingRestart) awaitOutput(text string) {
	r.await(r.hosts[0], "grep -F "+format.ShellWord(text)+" /root/rolling")
}

func (r rollingRestart) end(signal string) {
	r.hosts[0].Run("systemctl", "kill", "--kill-whom=main", "--signal="+signal, "rolling")
	r.await(r.hosts[0], "! systemctl is-active rolling")
	if signal != "SIGKILL" {
		r.Shell(r.hosts[0], "cat rolling", "0", "interrupted")
	}
}

// startBehindLock starts the command while another host has a forgotten restart lock. It returns once the command has
// named that lock, and all hosts are ready.
func (r rollingRestart) startBehindLock() (release func()) {
	holder := r.hosts[1]
	r.Shell(holder, "elastic-etcd hold", "0")
	r.Shell(r.hosts[0], restartAll+" --dry-run", "75", `host "`+holder.Addr+`" has the restart lock`, "elastic-etcd hold --release")
	r.start()
	r.awaitOutput("elastic-etcd hold --release")
	r.await(r.hosts[0], `test "$(grep -c 'is ready to restart' /root/rolling)" = 3`)
	return func() { r.Shell(holder, "elastic-etcd hold --release", "0") }
}

// endAfterHostMayProceed interrupts the command while maintain is frozen on all hosts, so that one host sees its
// permission to restart only after the command has exited.
func (r rollingRestart) endAfterHostMayProceed(signal string) {
	release := r.startBehindLock()
	r.signalMaintain("SIGSTOP")
	release()
	r.awaitOutput("asking host")
	r.end(signal)
	r.signalMaintain("SIGCONT")
}

func (r rollingRestart) signalMaintain(signal string) {
	for _, m := range r.hosts {
		m.Run("systemctl", "kill", "--signal="+signal, "elastic-etcd-maintain.service")
	}
}

// wantRestarted waits until no host takes part in the rolling restart any more. By then, exactly n members must have
// restarted, and no lock may be left.
func (r rollingRestart) wantRestarted(before []string, n int) {
	r.Helper()
	for _, m := range r.hosts {
		r.await(m, "systemctl show -P ActiveState elastic-etcd-maintain.service | grep -x inactive")
	}
	waitAllHealthy(r.hosts[0])
	restarted := slices.DeleteFunc(etcdRuns(r.hosts), func(run string) bool { return slices.Contains(before, run) })
	if len(restarted) != n {
		r.Errorf("%d members have restarted, want %d", len(restarted), n)
	}
	r.Shell(r.hosts[0], "elastic-etcd status | grep 'holds the restart lock'", "1")
}
