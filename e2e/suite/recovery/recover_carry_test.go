package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestRecoverAheadOfWAL recovers from a database that has writes and membership changes which its WAL lacks. A follower
// leaves such data behind if it is killed while it catches up.
func TestRecoverAheadOfWAL(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.6")...) {
		t.Run(version, func(t *testing.T) {
			s := newRoundScenario(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			h := hosts[0]
			wal, short := filepath.Join(h.DataDir, "member/wal"), filepath.Join(h.Dir(), "short")
			h.Stop()
			if err := os.CopyFS(short, os.DirFS(wal)); err != nil {
				t.Fatal(err)
			}

			h.StartWith(s.Outputs[h])
			s.Lab.WaitHealthy(3, hosts...)
			removed, _ := h.Membership().Of(hosts[2])
			h.Remove(removed.ID)
			s.Lab.WaitFor("a learner", func(ctx context.Context) error {
				id, err := h.TryAddLearner(ctx, s.Lab.DeadURL())
				hosts[2] = &cluster.Host{Name: fmt.Sprintf("%x", id)} // for --lost
				return err
			})

			counts(s, h, 5)
			h.Stop()
			if err := errors.Join(os.RemoveAll(wal), os.Rename(short, wal)); err != nil {
				t.Fatal(err)
			}

			recoveredFrom(s, h, hosts, nil, nil)
			wantCounted(s, h, 5)
			h.Kill()
			s.Boot(scenario.ResumeReasons, h)
			s.Lab.WaitHealthy(1, h)
			counts(s, h, 1)
		})
	}
}

// TestRecoverV2Keys checks that a recovery keeps the keys of the v2 API. They are stored in the raft snapshot file and
// in the log after it, where a write may depend on the index of an earlier one.
func TestRecoverV2Keys(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), "3.4", "3.5") {
		t.Run(version, func(t *testing.T) {
			s := newRoundScenario(t, 3)
			hosts, flags := s.Lab.Hosts(3, version), []string{"--enable-v2", "--snapshot-count=20"}
			s.Bootstrap(hosts...)
			h := hosts[0]
			h.Stop()
			h.StartWith(s.Outputs[h], flags...)
			s.Lab.WaitHealthy(3, hosts...)
			for i := range 25 {
				s.RequestV2(h, fmt.Sprintf("PUT keys/%02d?value=v", i))
			}

			counts(s, h, 1)
			const all = "/?sorted=true"
			before := readV2(s, h, all)
			if files, _ := filepath.Glob(filepath.Join(h.DataDir, "member/snap/*.snap")); len(files) == 0 {
				t.Fatal("etcd has made no snapshot")
			}

			recoveredFrom(s, h, hosts, nil, flags)
			if after := readV2(s, h, all); after != before || !strings.Contains(after, `"/24"`) {
				t.Errorf("before: %s\nafter: %s", before, after)
			}

			wantCounted(s, h, 1)
		})
	}
}

func readV2(s *scenario.Scenario, h *cluster.Host, key string) string {
	s.Helper()
	request, err := http.NewRequestWithContext(s.Context(), http.MethodGet, h.ClientURL()+"/v2/keys"+key, nil)
	if err != nil {
		s.Fatal(err)
	}

	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		s.Fatal(err)
	}
	defer answer.Body.Close()

	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode >= http.StatusMultipleChoices {
		s.Fatalf("GET %s: %s %s, %v", key, answer.Status, body, err)
	}

	return string(body)
}
