package discovery

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestBootstrapWithFrozenEtcd checks that an initial member waits while another etcd is frozen, because it cannot know
// whether that etcd has acknowledged writes. Once that etcd answers as an initial member without a quorum, the
// bootstrap continues, even though its client port still does not respond.
func TestBootstrapWithFrozenEtcd(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("2.3")...) {
		t.Run(version, func(t *testing.T) {
			s := newSourced(t)
			hosts := s.Lab.Hosts(3, version)
			s.source = append(scenario.StaticListFlags(hosts), "-dead-after=1s")
			hosts[0].StartWith(s.decideAll(hosts...)[0])
			s.answers(hosts[0])
			hosts[0].Freeze()
			second := s.ask(hosts[1], "-endpoints="+hosts[0].ClientURL())
			if !s.AwaitReason(second, "founders-unproven") {
				t.Fatalf("want the host to wait: %s", second.Wait())
			}
			hosts[0].Thaw()
			r := second.Wait()
			s.Want(r, 0, "found")
			hosts[1].StartWith(r.Stdout)
			s.Lab.WaitLeader(hosts[0], hosts[1])
		})
	}
}
