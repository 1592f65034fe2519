package tutorial

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// newHost boots a host that has the files of both packages, and an empty disk /dev/sdb.
func (r *reader) newHost() *machine.Machine {
	r.Helper()
	disk := r.newDisk()
	m := r.BootWithPackage()
	r.AddEtcdPackages(m, "3.7")
	r.RunLocal("cp", "--archive", disk, m.Path("/dev/sdb"))
	r.hosts[m.Addr] = m
	return m
}

// newDisk returns a loop device of the size that the page recommends.
func (r *reader) newDisk() string {
	r.Helper()
	image := filepath.Join(r.TempDir(), "disk")
	r.RunLocal("truncate", "--size=10GB", image)
	out, err := exec.Command("losetup", "--find", "--show", image).Output()
	if err != nil {
		r.Fatalf("attach a loop device: %v", err)
	}

	device := strings.TrimSpace(string(out))
	r.Cleanup(func() { r.RunLocal("losetup", "--detach", device) })
	return device
}

// installPatroni stands in for the PostgreSQL project's repository, which the hosts cannot reach. It gives Debian's
// package the modules of a current Patroni, and this machine's PostgreSQL the path that the page names.
func (r *reader) installPatroni(m *machine.Machine) {
	r.Helper()
	const modules = "/usr/lib/python3/dist-packages"
	m.Shell("rm -r " + modules + "/patroni " + modules + "/patroni-*.egg-info")
	r.RunLocal("cp", "--recursive", scenario.CurrentPatroniModules(r.T)+"/.", m.Path(modules))
	m.Shell(`cd /usr/lib/postgresql; [ -e 17 ] || ln -s "$(ls | tail -n 1)" 17`)

	// Debian's scripts insist on their own version. Patroni imports its script again when it starts PostgreSQL.
	const script = "#!/usr/bin/python3\nfrom patroni.%s import %[2]s\nif __name__ == '__main__': %[2]s()\n"
	systemd.PutFile(m, "/usr/bin/patroni", fmt.Sprintf(script, "__main__", "main"))
	systemd.PutFile(m, "/usr/bin/patronictl", fmt.Sprintf(script, "ctl", "ctl"))

	r.Cleanup(func() {
		if r.Failed() {
			log, _ := m.Try("journalctl", "--no-pager", "--unit=patroni", "--unit=writer") // an error is in the log too
			faillog.Add(r, "Patroni on "+m.Addr, log)
		}
	})
}

// scp stands in for that command, because the hosts run no sshd. Like scp, it keeps the mode of a new file.
func (r *reader) scp(from *machine.Machine, command string) {
	r.Helper()
	words := strings.Fields(command)
	flags, source := words[1:len(words)-2], words[len(words)-2]
	addr, target, _ := strings.Cut(words[len(words)-1], ":")
	to, ok := r.hosts[addr]
	if !ok {
		r.Fatalf("%s: no host has the address %s", command, addr)
	}
	r.RunLocal("cp", append(flags, fromHome(from, source), fromHome(to, target))...)
}

// fromHome returns the path under which the test reaches a file that root names on a host.
func fromHome(m *machine.Machine, path string) string {
	if filepath.IsAbs(path) {
		return m.Path(path)
	}
	return m.Path("/root/" + path)
}

// makeLeader transfers etcd's leadership to a host.
func makeLeader(m *machine.Machine) {
	systemd.RetryScript(m, systemd.AsAdmin+`export ETCDCTL_ENDPOINTS=$(elastic-etcd endpoints)
		etcdctl move-leader $(etcdctl member list | grep -F //`+m.Addr+`: | cut -d, -f1)`)
}

func (r *reader) needLoopDevices() {
	if _, err := os.Stat("/dev/loop-control"); err != nil {
		r.Skipf("NOT TESTED: the tutorial's disks need loop devices: %v", err)
	}
}
