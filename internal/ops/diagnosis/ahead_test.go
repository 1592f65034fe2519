package diagnosis

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestLookAhead(t *testing.T) {
	type world = *hosttest.World
	unchanged := func(world) {}
	staleSources := func(w world) {
		w.Cluster.Witnesses[1].Named = false
		w.Cluster.Witnesses[2].Named = false
	}

	atLocalhost := func(w world) {
		w.Member(1).PeerURLs = []string{"http://localhost:2380"}
		w.Next.Policy.PeerURLs = w.Member(1).PeerURLs
	}

	for name, c := range map[string]struct {
		voters int
		change func(world)
		want   string
	}{
		"one voter":          {1, unchanged, ""},
		"two voters":         {2, unchanged, ""},
		"three voters":       {3, unchanged, ""},
		"the leader":         {3, func(w world) { w.Cluster.Leader = 1 }, ""},
		"an outgrown size":   {5, func(w world) { w.Next.Policy.Size = 1 }, ""},
		"about to shrink":    {5, func(w world) { w.Cluster.Size = 3 }, ""},
		"a member is down":   {3, func(w world) { w.Down(2) }, ""},
		"removals by hand":   {3, func(w world) { w.Next.Policy.Strategy = joiner.Prepare }, ""},
		"a mistake":          {3, func(w world) { w.Fail(hosttest.NextStart, errors.New("a mistake")) }, "cannot-start now"},
		"an older etcd":      {3, func(w world) { w.Next.Etcd.Version.Minor = 5 }, "cannot-start now"},
		"an unknown version": {3, func(w world) { w.Next.Etcd.Version = joiner.Release{} }, "cannot-rejoin soon"},
		"no permission":      {3, func(w world) { w.Cluster.Denied = &joiner.Barred{Reason: joiner.AuthRequired} }, "cannot-rejoin soon"},
		"stale sources":      {3, staleSources, "cannot-rejoin soon"},
		"recorded peers": {3, func(w world) {
			staleSources(w)
			if err := w.Next.PeersFile().Save(statedir.Peers{Cluster: w.Cluster.ID, Unlisted: w.Member(2).PeerURLs}); err != nil {
				t.Error(err)
			}
		}, ""},
		"at localhost": {1, atLocalhost, "cannot-join advice"},
		"with etcd's default URL": {1, func(w world) {
			atLocalhost(w)
			w.Next.Policy.Defaulted = true
		}, "cannot-join advice, cannot-restore advice"},
		"to grow from localhost": {1, func(w world) {
			atLocalhost(w)
			w.Cluster.Size = 3
		}, "cannot-join soon"},
		"no space for a restore": {3, func(w world) { w.Member(1).Details.DBSize = 1 << 60 }, "cannot-restore soon"},
	} {
		t.Run(name, func(t *testing.T) {
			w := hosttest.New(t, c.voters)
			w.Next.HistoryDir = t.TempDir()
			w.Next.Policy.Strategy = joiner.Replace
			w.Next.Policy.Size = c.voters
			for i := range w.Cluster.Witnesses {
				w.Cluster.Witnesses[i].Named = true
			}

			c.change(w)

			if got := predictedRisks(t, w); got != c.want {
				t.Errorf("risks = %q, want %q", got, c.want)
			}

			if got := w.Events(); got != "" {
				t.Errorf("changes = %q, want none", got)
			}
		})
	}
}

func predictedRisks(t *testing.T, w *hosttest.World) string {
	_, o, err := w.Host.Observe(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	status, _ := joiner.StatusOf(w.Next.Policy, o)
	outlook := Host{KnowsNextStart: true}.lookAhead(t.Context(), w.Host, w.Unit)

	var found []string
	for _, r := range risk.Find(risk.Facts{Status: status, Outlook: outlook}) {
		if strings.HasPrefix(string(r.Code), "cannot-") {
			t.Logf("%s. %s", r.Text, r.Remedy)
			found = append(found, fmt.Sprint(r.Code, " ", r.Urgency))
		}
	}

	return strings.Join(found, ", ")
}
