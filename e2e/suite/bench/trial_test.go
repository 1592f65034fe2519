package bench

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

// BenchmarkTrialStart times the checks of a restart with and without their trial start, which needs systemd's private socket.
func BenchmarkTrialStart(b *testing.B) {
	m := bootThree(b, machine.New(b, "/"))[0]
	check := func(socket string, tries bool) (took time.Duration) {
		var said string
		took = timed(func() {
			said = m.Run("unshare", "--mount", "sh", "-c", "mount --bind "+socket+" /run/systemd/private && elastic-etcd restart --dry-run 2>&1")
		})
		if strings.Contains(said, "without a trial start") == tries {
			b.Fatalf("with the socket %s: %s", socket, said)
		}
		return took
	}

	var r rounds
	var added []time.Duration
	for b.Loop() {
		with, without := check("/run/systemd/private", true), check("/dev/null", false)
		r.tool, r.bare, added = append(r.tool, with), append(r.bare, without), append(added, with-without)
	}

	row(b, "the trial start before `restart` stops a member", short(median(added)), "`restart --dry-run` takes "+withSpread(r.ratios(), "as long as without it"))
	b.ReportMetric(0, "ns/op")
}
