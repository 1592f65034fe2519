package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/machine"
)

// shortWait replaces the minute of -dead-after.
const shortWait = 4 * time.Second

// readmeSite has hosts with Debian's etcd, on which nothing is typed but what the pages say.
type readmeSite struct {
	*fleet
	secret, setup string
	byName        bool                       // --hosts has names
	appTLS        atomic.Pointer[tls.Config] // for the next connection of startClient
}

// TestSystemdReadme takes three Debian hosts from the README's commands through a hold on all, the
// loss of one host, a power cut, and the loss of two hosts and of all data. The list has names, and no
// host ever gets another setting.
func TestSystemdReadme(t *testing.T) {
	s := &readmeSite{fleet: newDebianSite(t), byName: true}
	hosts := s.found()
	s.sh(hosts[0], "grep -rh CERT_NAMES /etc/elastic-etcd", "0", "lb.example")
	printed := s.follow(hosts[0], "README.md", "Give an application")
	_, etcdctl, _ := strings.Cut(printed, "# For etcdctl:\n")
	s.sh(hosts[0], `eval "$(elastic-etcd client env)"; etcdctl put /service/city Heidelberg`, "0")
	s.sh(hosts[0], etcdctl, "0", "Heidelberg")
	patroni := s.startPatroni(hosts[0], printed)
	client := s.startClient(hosts[0], 4)
	s.wantServed(client, hosts[0])
	s.holdAtOnce(hosts)

	hosts[1].PowerOff()
	hosts[1] = s.newHost()
	s.sh(hosts[1], s.later(), "0", "etcd serves")
	s.wantVoters(hosts...)
	if patroni != nil {
		s.wantLeader(patroni, hosts[1])
		if err := patroni.TryKill(); err != nil {
			t.Fatal(err)
		}
	}

	s.cutPower(hosts) // after the replacement, so that it meets members by name and by address
	s.wantServed(client, hosts[0])
	if err := client.Check(t.TempDir()); err != nil {
		t.Fatal(err)
	}

	s.rejoinWiped(hosts[2], hosts)
	s.sh(hosts[0], "elastic-etcd snapshot save", "0", "/var/backups/etcd/")
	s.recover(hosts)
	s.restore(hosts)
}

func (s *readmeSite) newHost() *machine.Machine {
	m := s.withPackage()
	m.Shell(installEtcd)
	defaultProxy(m, "http://127.0.0.1:9") // nothing listens there
	return s.withSecret(m)
}

func (s *readmeSite) withSecret(m *machine.Machine) *machine.Machine {
	if s.secret == "" {
		s.follow(m, "README.md", "Make a secret")
		s.secret = m.Shell("cat /root/etcd.secret")
	}
	put(m, "/root/etcd.secret", s.secret)
	m.Run("chmod", "600", "/root/etcd.secret")
	return m
}

// later returns the line for a host that is no founder.
func (s *readmeSite) later() string { return strings.Replace(s.setup, " --new", "", 1) }

// found types the line on three hosts at once, and logs how long the cluster takes.
func (s *readmeSite) found() []*machine.Machine {
	return s.foundOn(s.newHost(), s.newHost(), s.newHost())
}

func (s *readmeSite) foundOn(hosts ...*machine.Machine) []*machine.Machine {
	s.setup = strings.ReplaceAll(page.After(s, "README.md", "Run this line on each").Commands[0], "10.0.0.", "10.99.0.") + " --cert-names lb.example --dead-after " + shortWait.String()
	if s.byName {
		s.setup = strings.ReplaceAll(s.setup, "10.99.0.", "m")
	}
	start := time.Now()
	var typing sync.WaitGroup
	for _, m := range hosts {
		typing.Go(func() {
			out, err := m.Try("sh", "-c", "cd /root && "+s.setup+" 2>&1")
			if s.Logf("%s# %s\n%s", m.Name, s.setup, out); err != nil || !strings.Contains(out, "founding it in") {
				s.Errorf("%s: want a countdown and no error: %v", m.Name, err)
			}
		})
	}
	if typing.Wait(); s.Failed() {
		s.FailNow()
	}
	s.Logf("all three hosts serve %s beyond the founders' wait", (time.Since(start) - shortWait).Round(100*time.Millisecond))
	s.wantVoters(hosts...)
	return hosts
}

// wantVoters waits until these hosts are the healthy voters, and may not found again.
func (s *readmeSite) wantVoters(hosts ...*machine.Machine) {
	s.Helper()
	hosts[0].WaitFor("a healthy cluster", "etcd.service", func() error {
		out, err := hosts[0].Try("elastic-etcd", "status")
		for _, m := range hosts {
			if !regexp.MustCompile(`(leader|voter) +answers, follows the log .*//(` + regexp.QuoteMeta(m.Addr) + `|` + m.Name + `):2380`).MatchString(out) {
				return errors.Join(errors.New(m.Addr+" is no healthy voter:\n"+out), err)
			}
		}
		if strings.Count(out, ":2380") != len(hosts) {
			return errors.New("there are other members:\n" + out)
		}
		return nil // status ends with 3 for a cluster of two
	})
	for _, m := range hosts {
		waitUnmarked(m)
	}
}

// startPatroni runs this machine's Patroni in the network of a host, with the printed lines. It
// returns nil if there is no Patroni.
func (s *readmeSite) startPatroni(m *machine.Machine, printed string) (p *cluster.Patroni) {
	if !s.Run("patroni", needPatroni) || cluster.CanRunPatroni() != nil {
		return nil
	}
	_, p = s.patroniBeside(m, "", printed)
	return p
}

func (s *readmeSite) patroniBeside(m *machine.Machine, modules, printed string) (*cluster.Lab, *cluster.Patroni) {
	_, lines, _ := strings.Cut(printed, "# For patroni.yml:\n")
	lines, _, _ = strings.Cut(lines, "\n\n")
	lab := cluster.New(s.T)
	lab.PatroniWrapper = m.InNetwork()
	p := lab.StartPatroniWith(modules, func(dir string) string {
		s.copyPatroniFiles(m, dir)
		return strings.ReplaceAll(lines, "/etc/patroni/etcd", dir)
	})
	s.wantLeader(p, m)
	return lab, p
}

func (s *readmeSite) copyPatroniFiles(from *machine.Machine, dir string) {
	for _, file := range strings.Fields(from.Run("ls", "/etc/patroni/etcd")) {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(from.Run("cat", "/etc/patroni/etcd/"+file)), 0o600); err != nil {
			s.Fatal(err)
		}
	}
}

// wantLeader waits until Patroni renews its leader key, and PostgreSQL takes a write.
func (s *readmeSite) wantLeader(p *cluster.Patroni, m *machine.Machine) {
	s.Helper()
	const ask = `eval "$(elastic-etcd client env)"
		etcdctl lease timetolive $(printf %x $(etcdctl get -w fields /service/test/leader | sed -n 's/"Lease" : //p')) | sed -n 's/.*remaining(\([0-9]*\)s).*/\1/p'`
	var ends time.Time // the latest end of the lease, as first seen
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

// rejoinWiped types the founders' line on a founder that has lost all that it had.
func (s *readmeSite) rejoinWiped(m *machine.Machine, hosts []*machine.Machine) {
	m.Shell("systemctl stop etcd; rm -r /var/lib/etcd/* /var/lib/elastic-etcd /etc/elastic-etcd/*; systemctl daemon-reload")
	s.sh(m, s.setup, "0", "etcd serves")
	s.wantVoters(hosts...)
	s.wantCity(m)
}

func (s *readmeSite) wantCity(m *machine.Machine) {
	s.Helper()
	s.sh(m, `eval "$(elastic-etcd client env)"; etcdctl get /service/city`, "0", "Heidelberg")
}

// recover loses the disks of all hosts but the first.
func (s *readmeSite) recover(hosts []*machine.Machine) {
	for _, m := range hosts[1:] {
		m.Shell("systemctl stop etcd; rm -r /var/lib/etcd/default/member")
	}
	s.sh(hosts[0], "systemctl stop etcd && elastic-etcd recover collect --out=n1.json", "0")
	plan := s.sh(hosts[0], "elastic-etcd recover plan --lost="+s.known(hosts[1])+","+s.known(hosts[2])+" n1.json", "0")
	s.sh(hosts[0], regexp.MustCompile(`elastic-etcd recover apply .*`).FindString(plan), "0")
	s.startOthers(hosts)
	s.sh(hosts[0], regexp.MustCompile(`elastic-etcd recover verify .*`).FindString(plan), "0")
}

func (s *readmeSite) restore(hosts []*machine.Machine) {
	etcdutl, err := etcds.Etcdutl()
	if err != nil {
		s.Fatal(err)
	}
	hosts[0].Copy(etcdutl, "/usr/bin/etcdutl")
	for _, m := range hosts[1:] {
		s.follow(m, "docs/disaster.md", "1. On each other host, stop etcd and move the old data away")
	}
	s.follow(hosts[0], "docs/disaster.md", "2. On the host with the file, restore it")
	s.startOthers(hosts)
}

func (s *readmeSite) startOthers(hosts []*machine.Machine) {
	s.Helper()
	for _, m := range hosts[1:] {
		s.sh(m, "systemctl start etcd", "0")
	}
	s.wantVoters(hosts...)
	s.wantCity(hosts[1])
}
