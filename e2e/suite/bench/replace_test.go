package bench

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// death is one way in which a member fails permanently.
type death struct {
	name string
	what string
	of   func(*cluster.Net, *cluster.Host)
}

var deaths = []death{
	{"refused", "refuses connections", func(_ *cluster.Net, h *cluster.Host) { h.Kill() }},
	{"frozen", "is frozen", func(_ *cluster.Net, h *cluster.Host) { h.Freeze() }},
	{"blackholed", "swallows packets", func(n *cluster.Net, h *cluster.Host) { n.Around(n.Port(h), netns.Cut, n.Observer) }},
}

// replaceWindow is the -dead-after of BenchmarkReplace, and so the lower bound for a replacement. It is not shorter
// because etcd refuses membership changes until all members have been connected for 5 s, including the member that the
// previous round added.
const replaceWindow = 7 * time.Second

// BenchmarkReplace measures the replacement of a member that was running before it failed.
func BenchmarkReplace(b *testing.B) {
	for _, d := range deaths {
		b.Run(d.name, func(b *testing.B) { benchReplace(b, d, 0) })
	}
}

// BenchmarkReplaceFar measures a replacement with a round-trip time of 100 ms between the new host and the members.
func BenchmarkReplaceFar(b *testing.B) { benchReplace(b, deaths[0], 50*time.Millisecond) }

func benchReplace(b *testing.B, d death, delay time.Duration) {
	netns.Need(b)
	n := cluster.NewNet(b)
	s := newBenchIn(b, n.Lab)
	var decisions, voters []time.Duration
	for b.Loop() {
		decision, voter := s.replace(n, d, delay)
		decisions, voters = append(decisions, decision), append(voters, voter)
	}

	what := "replace a dead member of three whose host " + d.what
	if delay > 0 {
		what += ", over a link with a round trip of " + short(2*delay)
	}

	row(b, what, fmt.Sprintf("%s beyond `--dead-after`, %s more until the new one is a voter", short(median(decisions)), short(median(voters))), "")
	b.ReportMetric(0, "ns/op")
}

// replace makes a follower fail, and replaces it with a new host.
func (s *bench) replace(n *cluster.Net, d death, delay time.Duration) (decision, voter time.Duration) {
	s.B.Helper()
	dead := scenario.Without(s.hosts, s.lab.WaitLeader(s.hosts...))[0]
	fresh := s.lab.Host(scenario.BenchmarkVersion)
	n.Around(n.Port(fresh), netns.Link{Delay: delay})
	d.of(n, dead)
	decision = s.run(fresh, "join-listed", "-dead-after="+replaceWindow.String()) - replaceWindow
	voter = timed(func() { s.serve(fresh) })
	dead.Kill()
	n.Heal()
	s.hosts = append(scenario.Without(s.hosts, dead), fresh)
	s.lab.WaitHealthy(3, s.hosts...)
	return decision, voter
}

// serve starts etcd with the flags that the last run of elastic-etcd printed, and waits until it serves as a voter. The
// member may publish its client URLs later than that, because etcd retries the publication only after 7 s.
func (s *bench) serve(h *cluster.Host) {
	s.B.Helper()
	h.StartWith(s.lastOutput)
	s.lab.WaitFor("the new member to serve", func(ctx context.Context) error {
		_, err := scenario.HTTPGet(ctx, h.ClientURL()+"/health") // gRPC would wait a second after a refused connection
		return err
	})
}
