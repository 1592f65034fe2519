package diagnosis

import (
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestDoctorRisks provokes one risk after the other, and checks that doctor reports each on another member.
func TestDoctorRisks(t *testing.T) {
	slots.Parallel(t)
	s := &scenario.Scenario{T: t, Lab: cluster.New(t)}
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	asked, odd := hosts[0], hosts[2]
	start := func(h *cluster.Host, timeout string) {
		h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...), "--election-timeout", timeout)...)
	}

	maintain := func(h *cluster.Host) { s.WantInOrder(h.Elastic("maintain", "--hashes=no", "--defrag=no"), 0) }
	for _, h := range hosts {
		start(h, "1000")
	}

	s.Lab.WaitHealthy(3, hosts...)
	for _, h := range hosts {
		maintain(h)
	}

	s.WantRisks(asked, "auth-off advice []", "snapshot-old advice []")

	odd.Stop()
	s.WantRisks(asked, fmt.Sprintf("member-down now [%s]", odd.Name))

	start(odd, "3000")
	s.Lab.WaitHealthy(3, hosts...)
	maintain(odd)
	all := fmt.Sprint([]string{hosts[0].Name, hosts[1].Name, hosts[2].Name})
	s.WantRisks(asked, "timeouts-differ soon "+all)

	hosts[1].Freeze()
	odd.Kill()
	s.WantRisks(asked, fmt.Sprintf("no-quorum now [%s %s]", hosts[1].Name, odd.Name))
	hosts[1].Thaw()
}
