package setup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

const etcdctlAsRoot = `eval "$(elastic-etcd client env)"; etcdctl --dial-timeout=10s --command-timeout=20s `

// setUpThree returns a healthy cluster whose maintain runs only on demand.
func setUpThree(f *systemd.Fleet) (hosts []*machine.Machine) {
	line := secret.New().Reveal()
	var addresses []string
	for range 3 {
		m := f.BootWithIdleTimer()
		m.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd)
		systemd.PutFile(m, "/root/etcd.secret", line)
		hosts = append(hosts, m)
		addresses = append(addresses, m.Addr)
	}

	for _, m := range hosts {
		f.Shell(m, "elastic-etcd setup --unit etcd --secret-file etcd.secret --new --no-block --dead-after 2s --hosts "+strings.Join(addresses, ","), "0")
	}

	awaitThreeHealthy(hosts...)
	return hosts
}

func awaitThreeHealthy(hosts ...*machine.Machine) {
	for _, m := range hosts {
		systemd.WaitActive(m)
		systemd.RetryScript(m, "elastic-etcd status | grep '3 of 3 voters'")
	}
}

// advisedCommands waits until doctor's first advice has n commands under a condition.
func advisedCommands(m *machine.Machine, condition advice.Condition, n int) (commands []string) {
	m.WaitFor("doctor's advice", "etcd.service", func() error {
		out := m.Shell("elastic-etcd doctor -o json || true")
		commands = nil
		for _, step := range systemd.AdviceIn(out) {
			if step.Command != "" && step.If == condition {
				commands = append(commands, step.Command)
			}
		}

		if len(commands) != n {
			return fmt.Errorf("%d commands, want %d, in:\n%s", len(commands), n, out)
		}
		return nil
	})
	return commands
}

// TestSystemdRevertedMachines reverts two members to an earlier moment than the third, whose start is then refused.
// Once it has got in anyway, as it does without a quorum, the operator follows doctor's advice.
func TestSystemdRevertedMachines(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := setUpThree(f)
	stuck := hosts[2]
	write := func(m *machine.Machine, value string) {
		systemd.RetryScript(m, etcdctlAsRoot+"put /city "+value)
	}

	for _, m := range hosts[:2] {
		m.Shell("systemctl kill -s STOP etcd; cp -a --sparse=always /var/lib/etcd /root/image; systemctl kill -s CONT etcd")
	}

	for range 3 {
		write(stuck, "forgotten")
	}

	for _, m := range hosts {
		m.Shell("systemctl kill -s KILL etcd; systemctl stop etcd")
	}

	for _, m := range hosts[:2] {
		m.Shell("rm -r /var/lib/etcd/*; mv /root/image/* /var/lib/etcd; systemctl start --no-block etcd")
	}

	write(hosts[0], "first")
	f.Shell(hosts[0], etcdctlAsRoot+"version; for i in $(seq 40); do etcdctl put /city Heidelberg; done >/dev/null", "0") // outgrows the third log
	f.Shell(stuck, "systemctl start etcd", "1")
	f.Shell(stuck, "elastic-etcd status", "78", "another history", "elastic-etcd repair --yes")

	stuck.Shell("echo ELASTIC_ETCD_DATA_CHECK=warn >>" + systemd.ConfigFile)
	stuck.Shell("systemctl daemon-reload && systemctl start --no-block etcd")
	repair := advisedCommands(hosts[0], advice.Reverted, 1)[0]
	f.Shell(stuck, "elastic-etcd status", "3", repair)
	operator := systemd.Operator{T: t, Hosts: hosts, Knows: advice.Reverted}
	operator.Rescue(hosts[0], func() bool { return systemd.IsUntroubled(hosts[0], 3) })

	awaitThreeHealthy(stuck)
	f.Shell(stuck, etcdctlAsRoot+"get /city", "0", "Heidelberg")
}

// TestSystemdNoSnapshotsAfterLeaving runs the services of the timers on a host that has left, and after it has rejoined.
func TestSystemdNoSnapshotsAfterLeaving(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	m := setUpThree(f)[2]
	const (
		runTimers     = "rm -rf /var/backups/etcd; for s in maintain frequent snapshot; do systemctl start elastic-etcd-$s || exit; done"
		findSnapshots = "find /var/backups/etcd -name '*.db*' | grep ."
	)

	f.Shell(m, "elastic-etcd leave && systemctl disable --now etcd", "0")
	systemd.RetryScript(m, "! systemctl list-jobs | grep elastic-etcd")
	m.Shell(runTimers)
	f.Shell(m, findSnapshots, "1")

	f.Shell(m, "elastic-etcd snapshot save && "+findSnapshots, "0")

	m.Shell("rm -r /var/lib/etcd/*; " + runTimers)
	f.Shell(m, findSnapshots, "1")

	f.Shell(m, "systemctl enable --now etcd", "0")
	awaitThreeHealthy(m)
	m.Shell("systemctl start elastic-etcd-snapshot")
	f.Shell(m, "ls /var/backups/etcd/*.db", "0")
}
