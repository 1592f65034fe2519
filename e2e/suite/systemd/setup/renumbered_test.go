package setup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
)

const (
	newAddresses   = "10.88.0.1,10.88.0.2,10.88.0.3"
	hookedUnitFile = "/etc/systemd/system/etcd.service"
)

// inNetwork runs a script that needs the program ip, which the machines lack.
func inNetwork(f *systemd.Fleet, m *machine.Machine, script string) {
	f.Helper()
	argv := append(m.InNetwork(), "sh", "-ec", script)
	f.RunLocal(argv[0], argv[1:]...)
}

func TestSystemdRenumberedHosts(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	renumber(f, setUpThree(f), "elastic-etcd setup --no-block --hosts "+newAddresses, func(*machine.Machine, string) {})
}

func TestSystemdRenumberedHooks(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	useNewList := "sed -i 's/--hosts [^ ]*/--hosts " + newAddresses + "/' " + hookedUnitFile +
		" && systemctl daemon-reload && systemctl start --no-block etcd"

	renumber(f, hookThree(f), useNewList, func(m *machine.Machine, address string) {
		m.Shell("sed -i 's/ --address .*//; /^ExecStartPre=/s/$/ --address " + address + "/' " + hookedUnitFile)
	})
}

// hookThree returns a healthy cluster whose hosts have the unit of the manual.
func hookThree(f *systemd.Fleet) []*machine.Machine {
	hosts := []*machine.Machine{f.Install(), f.Install(), f.Install()}
	flags := hosts[0].Addr + "," + hosts[1].Addr + "," + hosts[2].Addr + " --dead-after=2s"
	unit := strings.Replace(page.After(f, "docs/hook.md", "## Write the unit").Text, "10.0.0.1,10.0.0.2,10.0.0.3", flags, 1)
	line := secret.New().Reveal()

	for _, m := range hosts {
		m.Write(hookedUnitFile, unit, 0o644)
		m.Write("/etc/etcd.secret", line, 0o600)
		m.Boot()
		m.Run("systemctl", "start", "--no-block", "etcd")
	}

	awaitThreeHealthy(hosts...)
	return hosts
}

// renumber gives all hosts new addresses at once, and follows doctor's advice. The script useNewList starts etcd with the
// new addresses, and editAddress makes the edit that a step asks for before its command.
func renumber(f *systemd.Fleet, hosts []*machine.Machine, useNewList string, editAddress func(*machine.Machine, string)) {
	f.Shell(hosts[0], etcdctlAsRoot+"put /city Heidelberg", "0")
	for _, m := range hosts {
		m.Shell("systemctl kill -s KILL etcd; systemctl stop etcd")
	}

	for i, m := range hosts {
		m.LoseLease()
		inNetwork(f, m, fmt.Sprintf("ip address add 10.88.0.%d/24 dev eth0; ip route replace default via 10.88.0.254", i+1))
		f.Shell(m, useNewList, "0")
	}

	systemd.RetryScript(hosts[0], "elastic-etcd status 2>&1 | grep 'new addresses (10.88.0.2, 10.88.0.3)'")
	commands := map[*machine.Machine][]string{}
	for _, m := range hosts {
		commands[m] = advisedCommands(m, "", 4)
	}

	const addOld, useOld, useNew, removeOld = 0, 1, 2, 3
	for _, m := range hosts {
		inNetwork(f, m, commands[m][addOld])
	}

	for _, m := range hosts {
		editAddress(m, m.Addr)
		f.Shell(m, commands[m][useOld], "0")
	}

	for i, m := range hosts {
		awaitThreeHealthy(m)
		editAddress(m, fmt.Sprint("10.88.0.", i+1))
		f.Shell(m, commands[m][useNew], "0")
	}

	for _, m := range hosts {
		inNetwork(f, m, commands[m][removeOld]+"; ! ip address | grep -w "+m.Addr)
	}

	awaitThreeHealthy(hosts...)
	f.Shell(hosts[0], "elastic-etcd status", "0", "10.88.0.1:2380", "10.88.0.2:2380", "10.88.0.3:2380")
	f.Shell(hosts[2], etcdctlAsRoot+"get /city", "0", "Heidelberg")
}
