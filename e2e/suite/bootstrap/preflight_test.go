package bootstrap

import (
	"context"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestAdvertiseLoopback checks that a loopback address is accepted while all members are
// on one host, and refused when one is elsewhere.
func TestAdvertiseLoopback(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	fourth := s.Lab.Host("3.6")
	r := s.Elastic(fourth, "-cluster-size=4")
	s.Want(r, 0, "join-listed")
	if strings.Contains(r.Stderr, "other hosts cannot reach this address") {
		t.Errorf("a warning about the loopback address: %s", r)
	}

	fourth.StartWith(r.Stdout)
	s.Lab.WaitHealthy(4, append(hosts, fourth)...)

	// The follower connects to the leader, so it keeps replicating even though its peer URL is wrong.
	moved, _ := hosts[0].Membership().Of(hosts[2])
	s.Lab.WaitFor("a member to have an address on another host", func(ctx context.Context) error {
		_, err := hosts[0].Client().MemberUpdate(ctx, moved.ID, []string{"http://192.0.2.7:2380"})
		return err
	})

	s.WantRefused(hosts[0], s.Lab.Host("3.6"), "advertise-loopback", "-cluster-size=5")
	s.WantRefused(hosts[0], s.Lab.Host("3.6"), "advertise-loopback", "-cluster-size=5", "-initial-advertise-peer-urls=http://localhost:2380")
	hosts[1].Stop()
	s.Boot("resume-member", hosts[1])
}

// TestAdvertiseUnresolved advertises a name that does not resolve. The host waits,
// because the name may be added.
func TestAdvertiseUnresolved(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	s.WantSameMembers(hosts[0], func() {
		r := s.Elastic(s.Lab.Host("3.6"), "-cluster-size=4", "-initial-advertise-peer-urls=http://no-such-host.invalid:2380")
		s.Want(r, 75, "advertise-unresolved")
		if !strings.Contains(r.Stderr, "no-such-host.invalid") {
			t.Errorf("the log does not have the name: %s", r)
		}
	})
}

// TestAdvertiseScheme advertises https to members that use http.
func TestAdvertiseScheme(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	fresh := s.Lab.Host("3.6")
	s.WantRefused(hosts[0], fresh, "advertise-scheme", "-cluster-size=4",
		"-initial-advertise-peer-urls="+strings.Replace(fresh.PeerURL(), "http:", "https:", 1))
}

// TestPeerCertificate checks that the peer certificate of a host is verified before the
// membership changes.
func TestPeerCertificate(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", etcds.Newest()} {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			lab.Secure()
			s := scenario.NewIn(t, lab, 3)
			hosts := lab.Hosts(3, version)
			client := scenario.TLSFlags(lab.ClientCerts())
			elsewhere := lab.Certs("elsewhere", "192.0.2.7")
			s.Want(s.Elastic(hosts[0], append(client, "-peer-cert-file="+elsewhere.Cert, "-peer-key-file="+elsewhere.Key)...), 78, "peer-certificate")
			s.BootstrapWith(client, hosts...) // the token must be unchanged
			fresh := lab.Host(version)
			good := lab.Certs("peer", fresh.Addr, "127.0.0.1") // the source address of all hosts here
			peer := func(ca, cert, key string) []string {
				return append([]string{"-cluster-size=4", "-peer-trusted-ca-file=" + ca, "-peer-cert-file=" + cert, "-peer-key-file=" + key}, client...)
			}

			foreign := lab.ForeignCerts("peer", fresh.Addr)
			s.WantRefused(hosts[0], fresh, "peer-certificate", peer(good.CA, elsewhere.Cert, elsewhere.Key)...)
			s.WantRefused(hosts[0], fresh, "peer-certificate", peer(good.CA, foreign.Cert, foreign.Key)...)
			s.WantRefused(hosts[0], fresh, "advertise-scheme", append(peer(good.CA, good.Cert, good.Key),
				"-initial-advertise-peer-urls="+strings.Replace(fresh.PeerURL(), "https:", "http:", 1))...)
			s.Boot("join-listed", fresh, peer(good.CA, good.Cert, good.Key)...)
			lab.WaitHealthy(4, append(hosts, fresh)...)

			fresh.Stop()
			r := s.Elastic(fresh, peer(good.CA, elsewhere.Cert, elsewhere.Key)...)
			s.Want(r, 0, "resume-member")
			if !strings.Contains(r.Stderr, elsewhere.Cert) {
				t.Errorf("no warning about the certificate: %s", r)
			}
		})
	}
}
