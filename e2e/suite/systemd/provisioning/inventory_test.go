package provisioning

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdInventory lets the role bootstrap a cluster from its inventory and a secret. A wiped host must not
// bootstrap a second cluster while the other host is unreachable.
func TestSystemdInventory(t *testing.T) {
	program := newestAnsible(t)
	f := systemd.NewFleet(t, "/")
	a, b := booted(f), booted(f)
	inv := inventory{Fleet: f, hosts: []*machine.Machine{a, b}}
	inv.program = program

	f.WantContains(inv.play(false, "-e", "elastic_etcd_secret="), "elastic_etcd_scheme=http")

	dir, secret := withSecret(f)
	if strings.Contains(inv.play(true, secretIn(dir), "--diff", "-vvv"), secret) {
		t.Error("the play has printed the secret")
	}

	wantVoters(a, 2)
	wantWhatSecretGives(f, a, hostTLSDir, secret)
	wantResultOfSetup(f, a, "etcd.service")
	f.WantCommand(a, "grep -rs STATE=new /etc/elastic-etcd /run/elastic-etcd/*.conf.d", "1", "")

	b.PowerOff()
	a.Shell("systemctl stop etcd && rm -rf /etc/elastic-etcd /var/lib/etcd && systemctl daemon-reload")
	inv.wantNoBootstrap(a, secretIn(dir))
}

// secretIn returns the argument, as in docs/ansible.md, that passes the file etcd.secret in dir to a play.
func secretIn(dir string) string {
	return `--extra-vars=elastic_etcd_secret="{{ lookup('file', '` + dir + `/etcd.secret') }}"`
}

// booted returns a host with the packages and nothing else.
func booted(f *systemd.Fleet) *machine.Machine {
	f.Helper()
	m := f.Install()
	hasUnits(m)
	m.Write("/etc/resolv.conf", "", 0o644)
	m.Boot()
	return m
}

// inventory is the hosts of a play.
type inventory struct {
	*systemd.Fleet
	hosts   []*machine.Machine
	program string // empty for the ansible-playbook in PATH
}

// newestAnsible returns the ansible-playbook that .ci/install takes from conda-forge.
func newestAnsible(t *testing.T) string {
	program := repo.Path(".cache/ansible/bin/ansible-playbook")
	need.Programs(t, "the role with the newest Ansible", program)
	return program
}

// play runs contrib's playbook from this machine, and returns its output.
func (inv inventory) play(succeeds bool, args ...string) string {
	inv.Helper()
	dir := inv.TempDir()
	cmd := exec.Command(cmp.Or(inv.program, "ansible-playbook"), append([]string{repo.Path("contrib/ansible/etcd.yml"), "-i", inv.write(dir),
		"-e", `{"elastic_etcd_packages": [], "elastic_etcd_settings": {"ELASTIC_ETCD_DEAD_AFTER": "2s"}}`}, args...)...)
	if isAboutSecret := func(arg string) bool { return strings.Contains(arg, "elastic_etcd_secret") }; !slices.ContainsFunc(args, isAboutSecret) {
		cmd.Args = append(cmd.Args, "-e", "elastic_etcd_scheme=http")
	}

	cmd.Env = append(os.Environ(), "ANSIBLE_HOME="+dir, "ANSIBLE_PIPELINING=1", "ANSIBLE_SSH_TRANSFER_METHOD=piped", "ANSIBLE_GATHER_SUBSET=!all,!min,distribution",
		"ANSIBLE_DISPLAY_SKIPPED_HOSTS=no", "ANSIBLE_INTERNAL_POLL_INTERVAL=0.02", "LC_ALL=C.UTF-8")
	out, err := slots.CombinedOutput(inv.T, cmd)
	if (err == nil) != succeeds {
		inv.Fatalf("ansible-playbook %s: %v\n%s", args, err, out)
	}
	return string(out)
}

// write writes the inventory. In place of ssh, each host has a script that enters its namespaces.
func (inv inventory) write(dir string) string {
	inv.Helper()
	text := "[etcd]\n"
	for _, m := range inv.hosts {
		ssh, script := filepath.Join(dir, m.Name), "#!/bin/sh\nexit 255\n"
		if login := m.Login(); login != nil {
			script = "#!/bin/sh\nfor command; do :; done\nexec " + strings.Join(login, " ") + ` sh -c "$command"` + "\n"
		}
		if err := os.WriteFile(ssh, []byte(script), 0o755); err != nil {
			inv.Fatal(err)
		}
		text += fmt.Sprintf("%s elastic_etcd_address=%s ansible_ssh_executable=%s ansible_user=root ansible_python_interpreter=/usr/bin/python3\n", m.Name, m.Addr, ssh)
	}

	file := filepath.Join(dir, "hosts")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		inv.Fatal(err)
	}

	return file
}

// wantNoBootstrap runs a play that must leave a host without data waiting for its cluster.
func (inv inventory) wantNoBootstrap(m *machine.Machine, args ...string) {
	inv.Helper()
	if out := inv.play(false, append(args, "-e", "elastic_etcd_start_timeout=0")...); !strings.Contains(out, "This play has founded no cluster") {
		inv.Fatalf("the play has failed for another reason:\n%s", out)
	}
	inv.WaitStatusText(m, "no member answers")
}
