package membership

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestFar runs a member with a round-trip time of 380 ms. It must count as healthy.
func TestFar(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", "3.6"} {
		t.Run(version, func(t *testing.T) {
			s, n := scenario.NewWithNetwork(t, 3)
			hosts, fresh := s.Lab.Hosts(3, version), s.Lab.Host(version)
			s.Bootstrap(hosts...)
			leader := s.Lab.WaitLeader(hosts...)
			far := scenario.Without(hosts, leader)[0]
			n.Around(n.Port(far), netns.Link{Delay: 190 * time.Millisecond}, n.Observer)
			s.Lab.WaitFor("all members to be healthy", func(context.Context) error {
				if r := s.RunStatus(leader, "text", scenario.EndpointsFlag(hosts)); r.Code != 0 {
					return fmt.Errorf("status: %s", r)
				}
				return nil
			})

			s.Boot("join-listed", fresh, scenario.EndpointsFlag(hosts), "-cluster-size=4")
			s.Lab.WaitHealthy(4, append(hosts, fresh)...)
		})
	}
}
