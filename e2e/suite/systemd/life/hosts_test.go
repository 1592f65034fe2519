package life

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// host is a machine with elastic-etcd.
type host struct {
	*machine.Machine
	undo string // the command that adopt has printed
}

func (h *host) wasAdopted() bool { return h.undo != "" }

// boot returns a new host that has the secret, and no etcd.
func (l *life) boot() *host {
	h := &host{Machine: l.BootWithPackage()}
	l.booted = append(l.booted, h)
	l.copyFiles(l.workstation, h, "etcd.secret")
	return h
}

// newHosts returns hosts that have the cluster's minor version of etcd, and none of its tuning or URLs.
func (l *life) newHosts(n int) (hosts []*host) {
	for range n {
		h := l.boot()
		if l.kind.laterHost != "" {
			l.installEtcd(h, l.kind.laterHost, "")
		}
		if l.kind.laterHost == "" || l.want.minor != l.kind.minor {
			l.AddEtcdPackages(h.Machine, l.want.minor)
		}
		hosts = append(hosts, h)
	}
	return hosts
}

// installEtcd installs the kind's first version of etcd with a script from testdata, and without etcdutl.
// initialCluster is empty for a later host.
func (l *life) installEtcd(h *host, script, initialCluster string) {
	etcd, err := etcds.Binary(l.kind.minor)
	l.must(err)
	h.Copy(etcd, "/usr/bin/etcd")

	if l.kind.hasOwnCA {
		l.follow(l.workstation, tlsPage, "Then create a certificate for each host", "mkdir", "mkdir -p", "10.0.0.1", h.Addr)
		l.copyFiles(l.workstation, h, "ca.pem", "n1", "password")
	}

	text, err := os.ReadFile("testdata/" + script)
	l.must(err)
	h.Run("env", "--chdir=/root", "NAME="+h.Name, "ADDR="+h.Addr, "INITIAL_CLUSTER="+initialCluster,
		fmt.Sprint("QUOTA=", l.want.quota), fmt.Sprint("MAX_TXN_OPS=", l.want.maxTxnOps), fmt.Sprint("ENABLE_V2=", l.kind.hasV2),
		"sh", "-c", string(text))
}

// copyFiles copies files and directories from /root of one host to that of another.
func (l *life) copyFiles(from, to *host, names ...string) {
	l.Helper()
	tar := func(h *host, args ...string) *exec.Cmd {
		argv := slices.Concat(h.Login(), []string{"tar", "--directory=/root"}, args)
		cmd := exec.Command(argv[0], argv[1:]...)
		cmd.Stderr = l.Output()
		return cmd
	}

	archive, err := tar(from, append([]string{"--create"}, names...)...).Output()
	l.must(err)

	extract := tar(to, "--extract")
	extract.Stdin = bytes.NewReader(archive)
	l.must(extract.Run())
}

// anyMember returns the member that the seed chooses.
func (l *life) anyMember() *host { return l.members[l.random.IntN(len(l.members))] }

// destroy turns the hosts of members off for good.
func (l *life) destroy(hosts ...*host) {
	for _, h := range hosts {
		h.Destroy()
		l.members = without(l.members, h)
	}
}

func without(hosts []*host, unwanted *host) []*host {
	return filter.Drop(hosts, func(h *host) bool { return h == unwanted })
}

// addresses returns a list of the hosts' addresses, each followed by suffix.
func addresses(hosts []*host, suffix string) string {
	var all []string
	for _, h := range hosts {
		all = append(all, h.Addr+suffix)
	}
	return strings.Join(all, ",")
}
