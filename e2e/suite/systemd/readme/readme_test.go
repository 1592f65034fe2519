package readme

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// shortWait replaces the default of -dead-after, which is a minute.
const shortWait = 4 * time.Second

// TestSystemdReadme sets up three Debian hosts with the README's commands. It then runs hold on all of them at once,
// and goes through the loss of one host, a power cut, the loss of two hosts, and the loss of all data. --hosts lists
// host names, and no host ever gets any other setting.
func TestSystemdReadme(t *testing.T) {
	s := &systemd.ReadmeFleet{Fleet: systemd.NewDebianFleet(t), ByName: true}
	hosts := bootstrap(s)
	s.Shell(hosts[0], "grep -rh CERT_NAMES /etc/elastic-etcd", "0", "lb.example")
	printed := addPatroniClient(s, hosts[0], cluster.CurrentPatroni)
	_, etcdctl, _ := strings.Cut(printed, "# For etcdctl:\n")
	etcdctl, _, _ = strings.Cut(etcdctl, "\n") // the log follows
	s.Shell(hosts[0], `eval "$(elastic-etcd client env)"; etcdctl put /service/city Heidelberg`, "0")
	s.Shell(hosts[0], etcdctl, "0", "Heidelberg")
	patroni := startPatroni(s, hosts[0], printed)
	client := startClient(s, hosts[0], 4)
	wantServed(s, client, hosts[0])
	holdAtOnce(s, hosts)

	hosts[1].PowerOff()
	hosts[1] = newHost(s)
	s.Shell(hosts[1], later(s), "0", "etcd serves")
	s.WantVoters(hosts...)
	if patroni != nil {
		wantLeader(s, patroni, hosts[1])
		if err := patroni.TryKill(); err != nil {
			t.Fatal(err)
		}
	}

	cutPower(s, hosts) // after the replacement, so that some members are listed by name and one by address
	wantServed(s, client, hosts[0])
	if err := client.Check(t.TempDir()); err != nil {
		t.Fatal(err)
	}

	rejoinWiped(s, hosts[2], hosts)
	s.Shell(hosts[0], "elastic-etcd snapshot save", "0", "/var/backups/etcd/")
	recoverCluster(s, hosts)
	restore(s, hosts)
}

func newHost(s *systemd.ReadmeFleet) *machine.Machine {
	m := s.BootWithPackage()
	m.Shell(systemd.InstallEtcd)
	defaultProxy(m, "http://127.0.0.1:9") // nothing listens there
	return withSecret(s, m)
}

func withSecret(s *systemd.ReadmeFleet, m *machine.Machine) *machine.Machine {
	if s.Secret == "" {
		s.FollowManual(m, "README.md", "Make a secret")
		s.Secret = m.Shell("cat /root/etcd.secret")
	}
	systemd.PutFile(m, "/root/etcd.secret", s.Secret)
	m.Run("chmod", "600", "/root/etcd.secret")
	return m
}

// later returns the setup command for a host that is not an initial member.
func later(s *systemd.ReadmeFleet) string { return strings.Replace(s.Setup, " --new", "", 1) }

// bootstrap runs the README's setup command on three hosts at once, and logs how long the cluster takes to start.
func bootstrap(s *systemd.ReadmeFleet) []*machine.Machine {
	return bootstrapOn(s, newHost(s), newHost(s), newHost(s))
}

func bootstrapOn(s *systemd.ReadmeFleet, hosts ...*machine.Machine) []*machine.Machine {
	s.Setup = strings.ReplaceAll(page.After(s, "README.md", "Run this line on each").Commands[0], "10.0.0.", "10.99.0.") + " --cert-names lb.example --dead-after " + shortWait.String()
	if s.ByName {
		s.Setup = strings.ReplaceAll(s.Setup, "10.99.0.", "m")
	}

	start := time.Now()
	var typing sync.WaitGroup
	for _, m := range hosts {
		typing.Go(func() {
			out, err := m.Try("sh", "-c", "cd /root && "+s.Setup+" 2>&1")
			s.Logf("%s# %s\n%s", m.Name, s.Setup, out)
			if err != nil {
				s.Errorf("%s: setup failed: %v", m.Name, err)
			}
		})
	}

	if typing.Wait(); s.Failed() {
		s.FailNow()
	}

	s.Logf("all three hosts serve after %s", time.Since(start).Round(100*time.Millisecond))
	s.WantVoters(hosts...)
	return hosts
}

// addPatroniClient runs the README's client add on a host without Patroni, and returns what it prints.
func addPatroniClient(s *systemd.ReadmeFleet, m *machine.Machine, modules string) string {
	return s.FollowManual(m, "README.md", "Give an application", "--out", cluster.PatroniVersionFlag(modules)+" --ignore-defects --prefix /service/ --out")
}

// startPatroni runs the current Patroni in the network of a host, with the printed lines. It
// returns nil if there is no Patroni.
func startPatroni(s *systemd.ReadmeFleet, m *machine.Machine, printed string) (p *cluster.Patroni) {
	if !s.Run("patroni", scenario.NeedPatroni) || cluster.CanRunPatroni() != nil {
		return nil
	}
	_, p = patroniBeside(s, m, cluster.CurrentPatroni, printed)
	return p
}

func patroniBeside(s *systemd.ReadmeFleet, m *machine.Machine, modules, printed string) (*cluster.Lab, *cluster.Patroni) {
	_, lines, _ := strings.Cut(printed, "# For patroni.yml:\n")
	lines, _, _ = strings.Cut(lines, "\n\n")
	lab := cluster.New(s.T)
	lab.PatroniWrapper = m.InNetwork()
	p := lab.StartPatroniWith(modules, func(dir string) string {
		copyPatroniFiles(s, m, dir)
		return strings.ReplaceAll(lines, "/etc/patroni/etcd", dir)
	})
	wantLeader(s, p, m)
	return lab, p
}

func copyPatroniFiles(s *systemd.ReadmeFleet, from *machine.Machine, dir string) {
	for file := range strings.FieldsSeq(from.Run("ls", "/etc/patroni/etcd")) {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(from.Run("cat", "/etc/patroni/etcd/"+file)), 0o600); err != nil {
			s.Fatal(err)
		}
	}
}

// wantLeader waits until Patroni renews its leader key, and PostgreSQL takes a write.
func wantLeader(s *systemd.ReadmeFleet, p *cluster.Patroni, m *machine.Machine) {
	s.Helper()
	const ask = `eval "$(elastic-etcd client env)"
		etcdctl lease timetolive $(printf %x $(etcdctl get -w fields /service/test/leader | sed -n 's/"Lease" : //p')) | sed -n 's/.*remaining(\([0-9]*\)s).*/\1/p'`
	var ends time.Time // the latest time at which the lease can expire, according to the first query
	m.WaitFor("Patroni to renew its leader key", "etcd.service", func() error {
		asked := time.Now()
		out, _ := m.Try("sh", "-c", ask)
		left, err := strconv.Atoi(strings.TrimSpace(out))
		if err == nil && !ends.IsZero() && asked.Add(time.Duration(left)*time.Second).After(ends) {
			ctx, cancel := context.WithTimeout(s.Context(), 10*time.Second)
			defer cancel()
			return p.TryWrite(ctx)
		}
		if err == nil && ends.IsZero() {
			ends = time.Now().Add(time.Duration(left+1) * time.Second)
		}
		return errors.Join(errors.New("its lease has not grown: "+out), err)
	})
}

// rejoinWiped runs the setup command of the initial members, including --new, on one of them that has lost its data and
// its configuration.
func rejoinWiped(s *systemd.ReadmeFleet, m *machine.Machine, hosts []*machine.Machine) {
	m.Shell("systemctl stop etcd; rm -r /var/lib/etcd/* /var/lib/elastic-etcd /etc/elastic-etcd/*; systemctl daemon-reload")
	s.Shell(m, s.Setup, "0", "etcd serves")
	s.WantVoters(hosts...)
	wantCity(s, m)
}

func wantCity(s *systemd.ReadmeFleet, m *machine.Machine) {
	s.Helper()
	s.Shell(m, `eval "$(elastic-etcd client env)"; etcdctl get /service/city`, "0", "Heidelberg")
}

// recoverCluster deletes the data of all hosts but the first, and recovers the cluster from that one.
func recoverCluster(s *systemd.ReadmeFleet, hosts []*machine.Machine) {
	for _, m := range hosts[1:] {
		m.Shell("systemctl stop etcd; rm -r /var/lib/etcd/default/member")
	}
	s.FollowManual(hosts[0], "docs/disaster.md", "## Recover from a survivor", "10.0.0.2,10.0.0.3", known(s, hosts[1])+","+known(s, hosts[2])+" --yes")
	startOthers(s, hosts)
	s.Shell(hosts[0], "elastic-etcd recover verify /var/lib/etcd/default/recovery-*.json", "0")
}

func restore(s *systemd.ReadmeFleet, hosts []*machine.Machine) {
	for _, m := range hosts[1:] {
		s.FollowManual(m, "docs/disaster.md", "1. On each other host, stop etcd and archive the old data")
	}
	s.FollowManual(hosts[0], "docs/disaster.md", "2. On the host with the key", page.FromBucket, "/var/backups/etcd")
	startOthers(s, hosts)
}

func startOthers(s *systemd.ReadmeFleet, hosts []*machine.Machine) {
	s.Helper()
	for _, m := range hosts[1:] {
		s.Shell(m, "systemctl start etcd", "0")
	}
	s.WantVoters(hosts...)
	wantCity(s, hosts[1])
}
