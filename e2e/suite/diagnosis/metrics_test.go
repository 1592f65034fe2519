package diagnosis

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestMetricsOfAStall pauses the leader. After the pause is over, the metrics of each host must still name that member.
func TestMetricsOfAStall(t *testing.T) {
	s, hosts := scenario.NewWithSmallQuota(t, 3, scenario.VersionWithAuth(t))
	run := func(h *cluster.Host, args ...string) cluster.Result {
		return h.Elastic(append(args, "--history-dir="+filepath.Join(h.Dir(), "history"))...)
	}

	maintain := func(hosts ...*cluster.Host) {
		for _, h := range hosts {
			run(h, "maintain", "--hashes=no", "--defrag=no") // other tasks may fail while a member hangs
		}
	}

	maintain(hosts...)
	frozen := s.Lab.WaitLeader(hosts...)
	member, _ := frozen.Membership().Of(frozen)
	lost := fmt.Sprintf(`Remote="%x"} 0`, member.ID) // of etcd_network_active_peers, after five seconds
	frozen.Freeze()
	for _, h := range hosts {
		if h == frozen {
			continue
		}
		s.Lab.WaitFor(h.Name+" to lose the leader", func(ctx context.Context) error {
			page, err := scenario.HTTPGet(ctx, h.ClientURL()+"/metrics")
			if err == nil && !strings.Contains(page, lost) {
				err = fmt.Errorf("its metrics do not contain %s", lost)
			}
			return err
		})
	}

	frozen.Thaw()
	s.Lab.WaitHealthy(3, hosts...)
	maintain(hosts...)
	maintain(hosts...)

	named := regexp.MustCompile(`(?m)^elastic_etcd_incident_timestamp_seconds\{.*name="` + regexp.QuoteMeta(frozen.Name) + `"\} `)
	for _, h := range hosts {
		r := run(h, "metrics")
		if !named.MatchString(r.Stdout) || !strings.Contains(r.Stdout, "\nelastic_etcd_reading_timestamp_seconds ") {
			t.Errorf("want an incident of %s, and the time of the last sample: %s", frozen.Name, r)
		}
	}
}
