package bench

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestIdleEntries checks that maintain, which a timer runs every minute on every host, writes no more entries to the
// cluster's raft log than status does. Observing the cluster takes more entries with etcd 3.4 than with later versions.
func TestIdleEntries(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.4", etcds.Some(t.Name(), etcds.Since("3.5")...)[0]} {
		t.Run(version, func(t *testing.T) {
			s, hosts := scenario.NewWithSmallQuota(t, 3, version)
			h := s.Lab.WaitLeader(hosts...)
			index := func() uint64 {
				status, err := h.Client().Status(t.Context(), h.ClientURL())
				if err != nil {
					t.Fatal(err)
				}
				return status.RaftIndex
			}

			entries := func(command, says string) uint64 {
				fewest := ^uint64(0) // on a busy machine, a command may observe the cluster twice
				for range 3 {
					before := index()
					s.WantInOrder(h.Elastic(command), 0, says)
					fewest = min(fewest, index()-before)
				}
				return fewest
			}

			s.WantInOrder(h.Elastic("maintain"), 0) // the first run compares the hashes
			idle, status := entries("maintain", "Nothing to do"), entries("status", "one may fail")
			if t.Logf("entries: maintain %d, status %d", idle, status); idle > status {
				t.Fail()
			}
		})
	}
}

// BenchmarkIdle measures the CPU time of a maintain run that finds nothing to do.
func BenchmarkIdle(b *testing.B) {
	s := newBench(b)
	h := s.hosts[0]
	run := func(command, says string) time.Duration {
		cmd := exec.Command(s.lab.Binary(), append(h.IdentityFlags(), command, "--config=no")...)
		cmd.Env = []string{"ELASTIC_ETCD_HISTORY_DIR=" + filepath.Join(h.Dir(), "history")}
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), says) {
			b.Fatalf("%s: %v\n%s", command, err, out)
		}
		return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}

	run("maintain", "") // the first run compares the hashes
	compare(b, "an idle `maintain`, in processor time", "`status`",
		func() time.Duration { return run("maintain", "Nothing to do") },
		func() time.Duration { return run("status", "one may fail") })
}
