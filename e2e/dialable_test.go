package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// elsewhere is a peer URL that is not on this machine.
const elsewhere = "-initial-advertise-peer-urls=http://192.0.2.7:2380"

// TestMemberUndialable joins a member that advertises a loopback address. A host on
// another machine cannot reach it and is refused before any change. A host on the same
// machine joins.
func TestMemberUndialable(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), "2.3", "3.4", "3.6", etcds.Newest()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 1)
			first, far, near := s.lab.Host(version), s.lab.Host(version), s.lab.Host(version)
			s.found(first)
			s.undialable(first, far)
			if version != "2.3" { // 2.3 has no learners
				s.boot("join-listed", near, "-cluster-size=3")
				s.wantPromoted(s.promote(near))
				s.lab.WaitHealthy(2, first, near)
			}
		})
	}
}

// undialable checks that a host is refused beside a member, with a hint, and that
// neither the cluster nor the token has changed.
func (s *site) undialable(member, fresh *cluster.Host) {
	s.Helper()
	s.unchanged(member, func() {
		r := s.elastic(fresh, "-cluster-size=3", elsewhere)
		s.want(r, 78, "member-undialable")
		if !strings.Contains(r.Stderr, "etcdctl member update ") {
			s.Errorf("no command in the hint: %s", r)
		}
	})
	if n := strings.Count(s.disco.Dump(s.token), "192.0.2.7"); n > 0 {
		s.Errorf("the host registered")
	}
}

// TestMemberUndialableListed does the same with other addresses that other hosts cannot
// reach.
func TestMemberUndialableListed(t *testing.T) {
	s := newSite(t, 1)
	first, far := s.lab.Host("3.6"), s.lab.Host("3.6")
	s.found(first)
	id := first.Members()[0].ID
	for _, at := range []string{"http://[fe80::1]:2380", "http://0.0.0.0:2380", "http://ip6-localhost:2380"} {
		s.lab.WaitFor("the member to be at "+at, func(ctx context.Context) error {
			_, err := first.Client().MemberUpdate(ctx, id, []string{at})
			return err
		})
		s.undialable(first, far)
	}
}

// TestFounderUndialable checks that a host that the others cannot reach, or without an
// address, does not register.
func TestFounderUndialable(t *testing.T) {
	s := newSite(t, 3)
	h := s.lab.Host("3.6")
	flags := func(more ...string) cluster.Command {
		return cluster.Command{Args: append(s.flags(h, "-o=flags", "-name="+h.Name, "-data-dir="+h.DataDir), more...)}
	}
	for name, c := range map[string]cluster.Command{
		"none":        flags(),
		"unspecified": flags("-initial-advertise-peer-urls=http://0.0.0.0:2380"),
		"link-local":  flags("-initial-advertise-peer-urls=http://[fe80::1]:2380"),
		"multicast":   flags("-initial-advertise-peer-urls=http://239.1.1.1:2380"),
	} {
		s.want(s.lab.ElasticRun(c), 78, "advertise-loopback")
		if dump := s.disco.Dump(s.token); strings.Contains(dump, h.Name) {
			t.Errorf("%s: the host registered: %s", name, dump)
		}
	}
	given := flags("-initial-advertise-peer-urls=http://localhost:2380")
	s.wantWait(s.lab.ElasticStart(given), "founders-missing")
	r := s.elastic(s.lab.Host("3.6"), elsewhere) // the registration above makes the token useless for this host
	s.want(r, 78, "member-undialable")
}

// TestFounderByVariable checks that an address from a variable counts like one from a
// flag.
func TestFounderByVariable(t *testing.T) {
	s := newSite(t, 3)
	h := s.lab.Host("3.6")
	args := s.flags(h, "-o=flags", "-name="+h.Name, "-data-dir="+h.DataDir)
	s.wantWait(s.lab.ElasticStart(cluster.Command{Args: args, Env: []string{"ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS=http://localhost:2380"}}), "founders-missing")
}
