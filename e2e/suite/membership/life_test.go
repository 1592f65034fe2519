package membership

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestLife tests the main use case on all etcd versions: bootstrap a cluster, restart members, lose disks, and replace
// dead members. No acknowledged write may be lost.
func TestLife(t *testing.T) {
	slots.Parallel(t)
	for _, c := range []struct{ version, strategy string }{
		{"3.7", "replace"}, {"3.7", "prune"}, // which member is removed does not depend on the version
		{"3.6", "replace"},
		{"3.5", "replace"},
		{"3.4", "replace"},
		{"2.3", "replace"},
	} {
		t.Run(c.version+"/"+c.strategy, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, c.version)
			s.Bootstrap(hosts...)
			id := hosts[0].ClusterID()
			hosts[0].Put("key", "value")
			restarts(s, hosts)
			wiped(s, hosts, c.strategy)
			hosts = replaced(s, hosts, c.version, c.strategy)
			fullIsRefused(s, hosts, c.version, c.strategy)
			outage(s, hosts, c.version, c.strategy)
			for _, h := range hosts {
				s.WantKey(h, "value")
				if got := h.ClusterID(); got != id {
					t.Errorf("%s: cluster ID is %x, want %x", h.Name, got, id)
				}
			}
		})
	}
}

// restarts restarts a member, first through elastic-etcd, and then directly with the output of earlier runs.
func restarts(s *scenario.Scenario, hosts []*cluster.Host) {
	s.Helper()
	h := hosts[0]
	h.Stop()
	same := s.Boot("resume-member", h)
	s.Lab.WaitHealthy(3, hosts...)
	for _, output := range []string{same, s.Outputs[h]} {
		h.Kill()
		h.StartWith(output)
		s.Lab.WaitHealthy(3, hosts...)
	}
}

// wiped deletes the data of a member. It joins again as a new member.
func wiped(s *scenario.Scenario, hosts []*cluster.Host, strategy string) {
	s.Helper()
	h := hosts[1]
	before, _ := h.Membership().Of(h)
	h.Kill()
	h.Wipe()
	if strings.HasPrefix(h.Version, "3.6.") { // the rule does not depend on the version, and each run takes -dead-after
		s.WantSameMembers(hosts[0], func() {
			s.Want(s.Elastic(h, "-join-strategy=add"), 78, "former-self-kept")
			s.Want(s.Elastic(h, "-join-strategy=prepare"), 78, "former-self-kept")
		})
	}

	s.Boot("join-listed", h, "-join-strategy="+strategy)
	s.Lab.WaitHealthy(3, hosts...)
	if after, _ := h.Membership().Of(h); after.ID == before.ID {
		s.Fatalf("%s is still member %x without its data", h.Name, after.ID)
	}

	s.WantKey(h, "value")
}

// replaced kills a member and replaces it with a new host.
func replaced(s *scenario.Scenario, hosts []*cluster.Host, version, strategy string) []*cluster.Host {
	s.Helper()
	hosts[2].Kill()
	fresh := s.Lab.Host(version)
	steps, code := s.Plan(fresh, "-join-strategy="+strategy)
	removal := map[string]string{"replace": "remove full-dead", "prune": "remove prune-dead"}[strategy]
	if want := []string{"claim intent-claim", removal, "add room", "forget join-over", "emit join-listed"}; !slices.Equal(steps, want) || code != 0 {
		s.Fatalf("plan: %q, exit code %d; want %q, 0", steps, code, want)
	}

	s.Boot("join-listed", fresh, "-join-strategy="+strategy)
	hosts = append(slices.Clone(hosts[:2]), fresh)
	s.Lab.WaitHealthy(3, hosts...)
	s.WantKey(fresh, "value")
	return hosts
}

func fullIsRefused(s *scenario.Scenario, hosts []*cluster.Host, version, strategy string) {
	s.Helper()
	surplus := s.Lab.Host(version)
	s.WantSameMembers(hosts[0], func() {
		s.Want(s.Elastic(surplus, "-join-strategy="+strategy), 75, "full")
		s.Want(s.Elastic(surplus, "-join-strategy=add"), 75, "full")
		s.Want(s.Elastic(surplus, "-join-strategy=prepare"), 78, "not-prepared")
	})
}

// outage checks that a run without a quorum changes nothing, and that all hosts resume
// after a power cut.
func outage(s *scenario.Scenario, hosts []*cluster.Host, version, strategy string) {
	s.Helper()
	before := scenario.MemberIDs(hosts[0].Members())
	hosts[0].Kill()
	hosts[1].Kill()
	surplus := s.Lab.Host(version)
	s.WantWait(s.Start(surplus, "-join-strategy="+strategy), "no-quorum")
	hosts[2].Kill()
	s.WantWait(s.Start(surplus, "-join-strategy="+strategy), "unreachable")
	for _, h := range hosts {
		s.Boot(scenario.ResumeReasons, h)
	}

	s.Lab.WaitHealthy(3, hosts...)
	if after := scenario.MemberIDs(hosts[0].Members()); !slices.Equal(before, after) {
		s.Fatalf("the members are %x, were %x", before, after)
	}
}
