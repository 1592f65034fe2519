package bench

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// BenchmarkDoctor measures how long doctor takes. It is meant to finish within five seconds.
func BenchmarkDoctor(b *testing.B) {
	for _, c := range []struct {
		name, what     string
		frozen, itself bool
	}{
		{"healthy", "`doctor`", false, false},
		{"frozen", "`doctor`, if the leader has just frozen", true, false},
		{"itself", "the same on the leader's host", true, true},
	} {
		b.Run(c.name, func(b *testing.B) {
			s := newBench(b)
			for _, h := range s.hosts {
				if r := h.Elastic("maintain"); r.Code != 0 {
					b.Fatal(r)
				}
			}

			run := func(command string) time.Duration {
				s.lab.WaitHealthy(3, s.hosts...)
				leader := s.lab.WaitLeader(s.hosts...)
				at := scenario.Without(s.hosts, leader)[0]
				if c.itself {
					at = leader
				}

				if c.frozen {
					leader.Freeze()
					defer leader.Thaw()
				}

				began := time.Now()
				r := at.Elastic(command)
				if !strings.Contains(r.Stdout, "voters") {
					b.Fatal(r)
				}

				return time.Since(began)
			}

			compare(b, c.what, "`status`", func() time.Duration { return run("doctor") }, func() time.Duration { return run("status") })
		})
	}
}
