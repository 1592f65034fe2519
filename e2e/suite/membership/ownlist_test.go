package membership

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestOutdatedEndpoints runs the commands of a host whose endpoints name only a host that was
// replaced.
func TestOutdatedEndpoints(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			hosts := lab.Hosts(4, version)
			h, gone := hosts[0], hosts[1]
			s := &scenario.Scenario{T: t, Lab: lab, ListFlags: []string{scenario.EndpointsFlag(hosts[:2]), "-cluster-size=4"}}
			lab.Found(h, gone)
			for i, later := range hosts[2:] {
				s.Boot("join-listed", later)
				lab.WaitHealthy(3+i, hosts[:3+i]...)
			}

			s.WantExit(s.Command("leave", gone).Wait(), 0, "leave-done")
			lab.WaitHealthy(3, h, hosts[2], hosts[3])

			s.ListFlags = []string{scenario.EndpointsFlag([]*cluster.Host{gone})}
			want := func(text string, args ...string) {
				t.Helper()
				if r := lab.Elastic(slices.Concat(args, h.IdentityFlags(), s.Flags(h))...); r.Code != 0 || !strings.Contains(r.Stdout+r.Stderr, text) {
					t.Errorf("%q: want %q, got %s", args, text, r)
				}
			}

			want(hosts[3].Name, "status")
			want(hosts[3].Name, "plan")
			want("elastic_etcd_healthy_voters 3", "metrics")
			want("", "upgrade-check")
			want("", "snapshot", "save", "--dir="+t.TempDir())
			want("", "promote")
			want("", "evict", "--dead")
			want("", "hold")
			want("", "hold", "--release")
			// A user who may not read the data directory can pass no more than these flags.
			if r := lab.Elastic("status", s.ListFlags[0], "-initial-advertise-peer-urls="+h.PeerURL()); r.Code != 0 {
				t.Errorf("status without the data dir: %s", r)
			}

			h.Stop()
			lab.WaitLeader(hosts[2:]...)
			want("resume-member", "plan")
			s.Boot("resume-member", h)
			lab.WaitHealthy(3, h, hosts[2], hosts[3])
			s.WantExit(s.Command("leave", h).Wait(), 0, "leave-done")
		})
	}
}
