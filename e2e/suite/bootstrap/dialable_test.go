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

// elsewhere is a peer URL that is not on this machine.
const elsewhere = "-initial-advertise-peer-urls=http://192.0.2.7:2380"

// TestMemberUndialable joins a member that advertises a loopback address. A host on
// another machine cannot reach it and is refused before any change. A host on the same
// machine joins.
func TestMemberUndialable(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), "2.3", "3.4", "3.6", etcds.Newest()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			first, far, near := s.Lab.Host(version), s.Lab.Host(version), s.Lab.Host(version)
			s.Bootstrap(first)
			undialable(s, first, far)
			if version != "2.3" { // 2.3 has no learners
				s.Boot("join-listed", near, "-cluster-size=3")
				s.WantPromoted(s.Promote(near))
				s.Lab.WaitHealthy(2, first, near)
			}
		})
	}
}

// undialable checks that a host that tries to join the member is refused with a hint, and that neither the cluster nor
// the token has changed.
func undialable(s *scenario.Scenario, member, fresh *cluster.Host) {
	s.Helper()
	s.WantSameMembers(member, func() {
		r := s.Elastic(fresh, "-cluster-size=3", elsewhere)
		s.Want(r, 78, "member-undialable")
		if !strings.Contains(r.Stderr, "etcdctl member update ") {
			s.Errorf("no command in the hint: %s", r)
		}
	})
	if n := strings.Count(s.Discovery.Dump(s.Token), "192.0.2.7"); n > 0 {
		s.Errorf("the host registered")
	}
}

// TestMemberUndialableListed does the same with other addresses that other hosts cannot
// reach.
func TestMemberUndialableListed(t *testing.T) {
	s := scenario.New(t, 1)
	first, far := s.Lab.Host("3.6"), s.Lab.Host("3.6")
	s.Bootstrap(first)
	id := first.Members()[0].ID
	for _, at := range []string{"http://[fe80::1]:2380", "http://0.0.0.0:2380", "http://ip6-localhost:2380"} {
		s.Lab.WaitFor("the member to be at "+at, func(ctx context.Context) error {
			_, err := first.Client().MemberUpdate(ctx, id, []string{at})
			return err
		})
		undialable(s, first, far)
	}
}

// TestInitialMemberUndialable checks that a host does not register if it has no address, or one that the others cannot
// reach.
func TestInitialMemberUndialable(t *testing.T) {
	s := scenario.New(t, 3)
	h := s.Lab.Host("3.6")
	flags := func(more ...string) cluster.Command {
		return cluster.Command{Args: append(s.Flags(h, "-o=flags", "-name="+h.Name, "-data-dir="+h.DataDir), more...)}
	}

	for name, c := range map[string]cluster.Command{
		"none":        flags(),
		"unspecified": flags("-initial-advertise-peer-urls=http://0.0.0.0:2380"),
		"link-local":  flags("-initial-advertise-peer-urls=http://[fe80::1]:2380"),
		"multicast":   flags("-initial-advertise-peer-urls=http://239.1.1.1:2380"),
	} {
		s.Want(s.Lab.ElasticRun(c), 78, "advertise-loopback")
		if dump := s.Discovery.Dump(s.Token); strings.Contains(dump, h.Name) {
			t.Errorf("%s: the host registered: %s", name, dump)
		}
	}

	given := flags("-initial-advertise-peer-urls=http://localhost:2380")
	s.WantWait(s.Lab.ElasticStart(given), "founders-missing")
	r := s.Elastic(s.Lab.Host("3.6"), elsewhere) // the registration above makes the token useless for this host
	s.Want(r, 78, "member-undialable")
}

// TestInitialMemberAddressFromEnv checks that an address from an environment variable is treated like one from a flag.
func TestInitialMemberAddressFromEnv(t *testing.T) {
	s := scenario.New(t, 3)
	h := s.Lab.Host("3.6")
	args := s.Flags(h, "-o=flags", "-name="+h.Name, "-data-dir="+h.DataDir)
	s.WantWait(s.Lab.ElasticStart(cluster.Command{Args: args, Env: []string{"ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS=http://localhost:2380"}}), "founders-missing")
}
