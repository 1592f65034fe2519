package firstaid

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/screen"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

// The troubles in this file do not depend on how etcd is installed, so each runs on one installation.

var (
	opensPorts        = deed{says: "firewall", do: openFirewalls, mayCure: true}
	issuesCertificate = deed{says: "CA issue a certificate", do: renewCertificates}
)

// TestNetworkAndTLS follows the steps for members that run, but cannot work with each other.
func TestNetworkAndTLS(t *testing.T) {
	troubles := []way{
		{name: "firewall", cause: closeFirewalls, codes: []string{"no-quorum"}, shows: "firewall", deeds: []deed{opensPorts}},
		{
			name: "wrong-certificate", cause: installWrongCertificate, codes: []string{"wrong-certificate"},
			shows: "cannot accept", deeds: []deed{issuesCertificate},
		},
	}
	beforeAndAfterAdoption(t, flags, func(s *site) { s.goThroughAll(troubles...) })
}

// TestPairs causes two troubles at once. A pair has one code if the first trouble keeps this host from seeing the second.
func TestPairs(t *testing.T) {
	stopSecond := func(s *site) *machine.Machine {
		stop(s.members[1])
		return s.members[0]
	}

	pairs := []way{
		{name: "nospace+stopped", cause: both(fillDatabase, stopMember), codes: []string{"member-down", "alarm"}},
		{name: "firewall+stopped", cause: both(closeFirewalls, stopMember), codes: []string{"no-quorum"}, deeds: []deed{opensPorts}},
		{
			name: "nospace+wrong-certificate", cause: both(fillDatabase, installWrongCertificate),
			codes: []string{"wrong-certificate", "alarm"}, deeds: []deed{issuesCertificate},
		},
	}
	// An adopted host that was wiped joins by itself, and the gallery has its expired certificate.
	ofUnadopted := []way{
		{name: "wiped+stopped", cause: both(wipeMember, stopSecond), codes: []string{"no-quorum"}},
		{
			name: "nospace+expired", cause: both(fillDatabase, expireCertificates), codes: []string{"certificate-ends"},
			deeds: []deed{{says: "with your CA", do: renewCertificates}},
		},
	}

	beforeAndAfterAdoption(t, flags, func(s *site) {
		s.goThroughAll(pairs...)
		if !s.isAdopted {
			s.goThroughAll(ofUnadopted...)
		}
	})
}

// both lets the operator begin where the second cause does.
func both(first, second func(*site) *machine.Machine) func(*site) *machine.Machine {
	return func(s *site) *machine.Machine {
		first(s)
		return second(s)
	}
}

// closeFirewalls restarts etcd, as a reboot that loads the rules does.
func closeFirewalls(s *site) *machine.Machine {
	s.Cleanup(func() { openFirewalls(s) })
	for _, m := range s.members {
		stop(m)
		m.Shell("iptables -A INPUT -p tcp -i eth0 -m multiport --dports 2379,2380 -j REJECT --reject-with icmp-admin-prohibited")
	}
	for _, m := range s.members {
		m.Run("systemctl", "start", "--no-block", "etcd.service")
	}
	return s.members[0]
}

func openFirewalls(s *site) {
	for _, m := range s.members {
		_, _ = m.Try("iptables", "-F") // a host that is off has no rules
	}
}

// installWrongCertificate gives a member a certificate that lacks its address.
func installWrongCertificate(s *site) *machine.Machine {
	m := s.members[2]
	stop(m)
	s.configure(m, s.members, func(cn string) cluster.Certs { return s.lab.Certs(cn, "10.99.0.30", "127.0.0.1") })
	m.Run("systemctl", "start", "--no-block", "etcd.service")
	return m
}

// TestHealthyFromInside has hosts whose etcd accepts writes, although something is wrong. It takes no steps, because only
// a person can choose the side, or the settings, to keep.
func TestHealthyFromInside(t *testing.T) {
	plain := debian
	plain.etcd, plain.version = "/usr/bin/etcd", "3.6"
	beforeAndAfterAdoption(t, plain, (*site).lookFromInside)
}

func (s *site) lookFromInside() {
	s.run("old-cluster", func() {
		s.reset(3)
		s.wantSeparateClusters(formOldCluster(s))
	})

	if s.isAdopted { // such a host refuses to start on restored data, and has etcd's settings in its own file
		return
	}
	s.run("clusters-of-one", func() {
		s.reset(3)
		m := restoreEachAlone(s)
		s.wantSeparateClusters(m)
		s.wantOutput(m, "adopt --yes", "more than one cluster", "[exit status 78]")
	})
	s.run("ignored-settings", func() {
		s.reset(1)
		m := addConfigFile(s)
		m.Copy(s.lab.Binary(), s.binary)
		s.wantOutput(m, "doctor", "quota-backend-bytes", "(settings-ignored)", "[exit status 4]")
		s.wantOutput(m, "adopt", "quota-backend-bytes")
	})
}

func (s *site) wantSeparateClusters(m *machine.Machine) {
	m.Copy(s.lab.Binary(), s.binary)
	screen.WantOneDiagnosis(s.T, m, s.program, "separate-clusters")
	s.wantOutput(m, "status", "[exit status 4]")
}

func (s *site) wantOutput(m *machine.Machine, command string, texts ...string) {
	s.Helper()
	got, _ := transcript.Pipe.Capture(s.T, m, s.program+" "+command)
	for _, text := range texts {
		if !strings.Contains(got.Output, text) {
			s.Errorf("want %q in:\n%s", text, got)
		}
	}
}

// restoreEachAlone passes only --data-dir to etcdutl, so all three clusters have the same IDs.
func restoreEachAlone(s *site) *machine.Machine {
	etcdutl, err := etcds.EtcdutlFor(s.version)
	s.must(err)
	for _, m := range s.members {
		stop(m)
	}

	for _, m := range s.members {
		m.Copy(etcdutl, "/root/etcdutl")
		m.Shell(fmt.Sprintf(`mv %[1]s %[1]s.old && /root/etcdutl snapshot restore --skip-hash-check --data-dir %[1]s %[1]s.old/member/snap/db &&
			chown -R etcd %[1]s && systemctl start etcd.service`, s.dataDir))
		s.write(m)
	}
	return s.members[0]
}

// formOldCluster lets two lost hosts return while the peer port of the recovered one is closed.
func formOldCluster(s *site) *machine.Machine {
	recovered, lost := s.members[0], s.members[1:]
	for _, m := range lost {
		m.Shell("sync")
		m.Vanish()
	}

	recovered.Copy(s.lab.Binary(), s.binary)
	recovered.Run(s.binary, "recover", "--unit=etcd.service", "--lost="+lost[0].Name+","+lost[1].Name, "--yes")
	s.Cleanup(func() { openFirewalls(s) })
	recovered.Shell("iptables -A INPUT -p tcp -i eth0 --dport 2380 -j REJECT && iptables -A OUTPUT -p tcp -o eth0 --dport 2380 -j REJECT")
	const hide = "INPUT -p tcp -i eth0 --dport 2379 -j REJECT" // an adopted host that sees the recovery does not start
	recovered.Shell("iptables -A " + hide)

	for _, m := range lost {
		m.Boot()
	}
	s.write(lost[0])
	recovered.Shell("iptables -D " + hide)
	return lost[0]
}

// addConfigFile leaves the quota in the variables, which etcd then ignores.
func addConfigFile(s *site) *machine.Machine {
	m := s.members[0]
	systemd.PutFile(m, "/etc/etcd.yml", fmt.Sprintf(`name: %[1]s
data-dir: %[2]s
listen-peer-urls: %[3]s
initial-advertise-peer-urls: %[3]s
initial-cluster: %[1]s=%[3]s
listen-client-urls: %[4]s
advertise-client-urls: %[4]s
`, m.Name, s.dataDir, s.url(m, 2380), s.url(m, 2379)))
	m.Shell("chmod 644 /etc/etcd.yml && echo DAEMON_ARGS=--config-file=/etc/etcd.yml >>/etc/default/etcd && systemctl restart etcd.service")
	s.write(m)
	return m
}
