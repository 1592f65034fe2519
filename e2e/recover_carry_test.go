package e2e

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

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// TestRecoverAheadOfWAL recovers from a database that has writes and changes of the members which
// its WAL lacks, as a follower leaves it that is killed while it catches up.
func TestRecoverAheadOfWAL(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.6")...) {
		t.Run(version, func(t *testing.T) {
			s := siteOfRound(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			h := hosts[0]
			wal, short := filepath.Join(h.DataDir, "member/wal"), filepath.Join(h.Dir(), "short")
			h.Stop()
			if err := os.CopyFS(short, os.DirFS(wal)); err != nil {
				t.Fatal(err)
			}
			h.StartWith(s.told[h])
			s.lab.WaitHealthy(3, hosts...)
			removed, _ := h.Membership().Of(hosts[2])
			h.Remove(removed.ID)
			s.lab.WaitFor("a learner", func(ctx context.Context) error {
				id, err := h.TryAddLearner(ctx, s.lab.DeadURL())
				hosts[2] = &cluster.Host{Name: fmt.Sprintf("%x", id)} // for --lost
				return err
			})
			s.counts(h, 5)
			h.Stop()
			if err := errors.Join(os.RemoveAll(wal), os.Rename(short, wal)); err != nil {
				t.Fatal(err)
			}
			s.recoveredFrom(h, hosts, nil, nil)
			s.wantCounted(h, 5)
			h.Kill()
			s.boot(resume, h)
			s.lab.WaitHealthy(1, h)
			s.counts(h, 1)
		})
	}
}

// TestRecoverV2Keys: the keys of the v2 API are in the snapshot file and in the log after it. A
// write there may depend on the index of an earlier one.
func TestRecoverV2Keys(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), "3.4", "3.5") {
		t.Run(version, func(t *testing.T) {
			s := siteOfRound(t, 3)
			hosts, flags := s.lab.Hosts(3, version), []string{"--enable-v2", "--snapshot-count=20"}
			s.found(hosts...)
			h := hosts[0]
			h.Stop()
			h.StartWith(s.told[h], flags...)
			s.lab.WaitHealthy(3, hosts...)
			for i := range 25 {
				s.v2(h, fmt.Sprintf("PUT keys/%02d?value=v", i))
			}
			s.counts(h, 1)
			const all = "/?sorted=true"
			before := s.readV2(h, all)
			if files, _ := filepath.Glob(filepath.Join(h.DataDir, "member/snap/*.snap")); len(files) == 0 {
				t.Fatal("etcd has made no snapshot")
			}
			s.recoveredFrom(h, hosts, nil, flags)
			if after := s.readV2(h, all); after != before || !strings.Contains(after, `"/24"`) {
				t.Errorf("before: %s\nafter: %s", before, after)
			}
			s.wantCounted(h, 1)
		})
	}
}

func (s *site) readV2(h *cluster.Host, key string) string {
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
