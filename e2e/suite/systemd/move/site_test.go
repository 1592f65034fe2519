package move

import (
	"strings"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
)

const guide = "docs/move.md"

// site is three hosts with the programs of this machine, elastic-etcd, one of its packages of etcd, and a secret.
type site struct {
	*systemd.ReadmeFleet
	hosts []*machine.Machine
}

func newSite(t *testing.T, minor string) *site {
	slots.Parallel(t)
	need.Programs(t, "a move", "etcdctl", "curl")
	fleet := &systemd.Fleet{T: t, Site: machine.New(t, "/"), Elastic: cluster.New(t).Binary()}
	s := &site{ReadmeFleet: &systemd.ReadmeFleet{Fleet: fleet}}
	line := secret.New().Reveal()
	for range 3 {
		m := s.BootWithPackage()
		s.AddEtcdPackages(m, minor)
		systemd.PutFile(m, "/root/etcd.secret", line+"\n")
		s.hosts = append(s.hosts, m)
	}
	return s
}

// installed returns the path of a program that .ci/install fetches, or skips the test.
func installed(t *testing.T, pkg, program string) string {
	t.Helper()
	path := repo.Path(".cache/" + pkg + "/bin/" + program)
	need.Programs(t, `a move (".ci/install all" fetches the program)`, path)
	return path
}

// script returns the commands that follow some words of the guide. pairs are old and new texts to replace in them.
func (s *site) script(words string, pairs ...string) string {
	s.Helper()
	pairs = append(pairs, "10.0.0.1", s.hosts[0].Addr, "10.0.0.2", s.hosts[1].Addr, "10.0.0.3", s.hosts[2].Addr)
	commands := page.After(s, guide, words).Commands
	return strings.NewReplacer(pairs...).Replace("{ " + strings.Join(commands, "\n} && { ") + "\n}")
}

// follow runs those commands on one host, and returns their output. They must succeed.
func (s *site) follow(m *machine.Machine, words string, pairs ...string) string {
	s.Helper()
	return s.Shell(m, s.script(words, pairs...), "0")
}

// followOnAll is like follow, on all hosts at once.
func (s *site) followOnAll(words string) (printed string) {
	s.Helper()
	script, outputs := s.script(words), make([]string, len(s.hosts))
	var typing sync.WaitGroup
	for i, m := range s.hosts {
		typing.Go(func() {
			var err error
			outputs[i], err = m.Try("bash", "-c", "unset TMPDIR; cd /root && { "+script+"; } 2>&1")
			s.Logf("%s# %s\n%s", m.Name, script, outputs[i])
			if err != nil {
				s.Errorf("%s: %v, want success", m.Name, err)
			}
		})
	}
	typing.Wait()
	if s.Failed() {
		s.FailNow()
	}
	return strings.Join(outputs, "")
}

// ubuntuUnit has the settings of the unit in the package etcd-server of Debian and Ubuntu.
const ubuntuUnit = `[Service]
Environment=DAEMON_ARGS= ETCD_NAME=%H ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-/etc/default/%p
Type=notify
User=etcd
PermissionsStartOnly=true
ExecStart=/usr/bin/etcd $DAEMON_ARGS
Restart=on-abnormal
[Install]
WantedBy=multi-user.target
Alias=etcd2.service
`

// startEtcd33 starts a cluster as the tutorials for Ubuntu 22.04 do.
func (s *site) startEtcd33(program string) {
	var members []string
	for _, m := range s.hosts {
		members = append(members, m.Name+"=http://"+m.Addr+":2380")
	}
	for _, m := range s.hosts {
		m.Copy(program, "/usr/bin/etcd")
		systemd.PutFile(m, "/usr/lib/systemd/system/etcd.service", ubuntuUnit)
		systemd.PutFile(m, "/etc/default/etcd", strings.ReplaceAll(`ETCD_LISTEN_PEER_URLS="http://HOST:2380"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://HOST:2380"
ETCD_LISTEN_CLIENT_URLS="http://localhost:2379,http://HOST:2379"
ETCD_ADVERTISE_CLIENT_URLS="http://HOST:2379"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_INITIAL_CLUSTER=`, "HOST", m.Addr)+strings.Join(members, ",")+"\n")
		m.Shell(`id etcd || useradd --system etcd; install -d -o etcd -g etcd -m 700 /var/lib/etcd
			systemctl daemon-reload; systemctl enable --now --no-block etcd`)
	}
	for _, m := range s.hosts {
		systemd.WaitActive(m)
	}
}

// copyDir copies a directory from the first host to the others.
func (s *site) copyDir(dir string) {
	for name := range strings.FieldsSeq(s.hosts[0].Run("ls", dir)) {
		text := s.hosts[0].Run("cat", dir+"/"+name)
		for _, m := range s.hosts[1:] {
			systemd.PutFile(m, dir+"/"+name, text)
		}
	}
}
