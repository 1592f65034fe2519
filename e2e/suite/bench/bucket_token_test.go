package bench

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// BenchmarkBootstrapInBucket is like BenchmarkBootstrap, but compares a token in a bucket with one at the service.
func BenchmarkBootstrapInBucket(b *testing.B) {
	lab, s3 := cluster.New(b), fakes3.Start(b)
	s := &bench{B: b, lab: lab, disco: lab.StartDiscovery()}
	bootstrap := func(token string) time.Duration {
		hosts := s.freshHosts()
		return timed(func() {
			for i, r := range s.decide(token, hosts) {
				hosts[i].StartWith(r.Stdout)
			}
			lab.WaitFor("the cluster to serve", s.healthy)
		})
	}

	var r rounds
	for b.Loop() {
		r.tool = append(r.tool, bootstrap(scenario.NewBucketToken(b, lab, s3, 3)))
		r.bare = append(r.bare, bootstrap(s.disco.NewToken(3)))
	}

	row(b, "the same with a token in a bucket", short(median(r.tool)), short(median(r.bare))+" with the discovery service")
	b.ReportMetric(0, "ns/op")
}
