package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestMembersThatCannotReachEachOther checks when the leader may stop. It may if one follower is behind a firewall that
// rejects inbound connections, and the others then accept writes. It may not if both followers are behind such a
// firewall, or while they are partitioned from each other.
func TestMembersThatCannotReachEachOther(t *testing.T) {
	netns.NeedFirewall(t)
	s, n := scenario.NewWithNetwork(t, 3)
	s.Lab.Secure()
	tls := scenario.TLSFlags(s.Lab.ClientCerts())
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
	s.Lab.Found(hosts...)
	run := func(h *cluster.Host, command string, more ...string) cluster.Result { // behind the host's own firewall
		return h.ElasticBare(slices.Concat([]string{command, scenario.EndpointsFlag(hosts)}, h.IdentityFlags(), s.Flags(h, tls...), more)...).Wait()
	}

	waitStatus := func(h *cluster.Host, code int, text string) {
		t.Helper()
		s.Lab.WaitFor("status to say: "+text, func(context.Context) error {
			if r := run(h, "status", "-o=text"); r.Code != code || !strings.Contains(r.Stdout, text) {
				return errors.New(r.String())
			}
			return nil
		})
	}

	rebootClosed := func(h *cluster.Host) {
		h.Kill()
		if err := n.Port(h).CloseFirewall(n.Observer); err != nil {
			t.Fatal(err)
		}
		h.Resume()
		s.Lab.WaitHealthy(3, hosts...)
	}

	wantKept := func(leader *cluster.Host) {
		t.Helper()
		waitStatus(leader, 3, "3 of 3 voters healthy: no fault tolerance")
		for _, command := range []string{"hold", "leave"} {
			r := run(leader, command, "-timeout=5s")
			if r.Code != 75 || !strings.Contains(r.Stderr, "could not form a quorum with each other") {
				t.Fatalf("%s on the leader: %s", command, r)
			}
		}
	}

	leader, followers := s.PickVictim(hosts, true)
	followers[0].Kill() // etcd 3.5 and later take minutes to notice that an established connection drops packets
	waitStatus(leader, 3, "2 of 3 voters healthy")
	n.Both(n.Port(followers[0]), n.Port(followers[1]), netns.Cut)
	followers[0].Resume()
	wantKept(leader)
	n.Heal()
	waitStatus(leader, 0, "one may fail")

	rebootClosed(followers[0])
	for _, h := range hosts {
		waitStatus(h, 0, fmt.Sprintf("peer port of %q fail", followers[0].Name))
	}

	s.WantExit(run(leader, "hold"), 0, "hold-done")
	leader.Kill()
	s.Lab.WaitLeader(followers...)
	s.WantQuorum(followers...)
	leader.Resume()
	s.Lab.WaitHealthy(3, hosts...)

	// The leader must be reachable to report who is healthy. The follower behind the firewall may win more than one
	// election.
	for s.Lab.WaitLeader(hosts...) == followers[0] {
		rebootClosed(followers[0])
	}

	leader, others := s.PickVictim(hosts, true)
	second := scenario.Without(others, followers[0])[0]
	rebootClosed(second)
	wantKept(leader)
	waitStatus(second, 3, "cannot reach each other")
	s.WantExit(run(second, "hold"), 0, "hold-done")
}
