package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

// mute is a cluster whose members send no snapshot.
type mute struct {
	*calls
	left time.Duration // the time until the deadline of the request
}

func (m *mute) Snapshot(ctx context.Context, _ joiner.ID, _ []joiner.ID) (*etcdapi.Stream, error) {
	end, _ := ctx.Deadline()
	m.left = time.Until(end)
	return nil, m.recordCall(errors.New("refused"), "snapshot")
}

// TestSnapshotBeforeRemoval: a removal continues if no snapshot can be saved, and the attempt may use only half of the
// remaining time. No new snapshot is needed if there is a recent one of the same cluster.
func TestSnapshotBeforeRemoval(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		name string
		has  snapshot.Name
		asks bool
		log  string
	}{
		{"old", snapshot.Name{At: now.Add(-2 * time.Hour), Cluster: 0xc1}, true, "removing the member without a snapshot, because none could be saved: refused"},
		{"of another cluster", snapshot.Name{At: now, Cluster: 0xc2}, true, "removing the member without a snapshot, because none could be saved: refused"},
		{"recent", snapshot.Name{At: now.Add(-time.Minute), Cluster: 0xc1}, false, "no new snapshot: "},
	} {
		h, sent, log := actor(t)
		m := &mute{calls: sent}
		h.API, h.Settings.Snapshots = m, backup.Store{Dir: t.TempDir()}
		h.Last.Clusters = []joiner.Cluster{{ID: 0xc1, Named: true, Members: []joiner.Member{{ID: 1, ClientURLs: []string{"http://10.0.0.1:2379"}, Health: joiner.Health{Following: true}}}}}
		h.Last.Discovery = joiner.Discovery{}
		if err := os.WriteFile(filepath.Join(h.Settings.Snapshots.Dir, c.has.String()), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithTimeout(t.Context(), 8*time.Second)
		if err := h.Do(ctx, decided(joiner.StepSnapshot)); err != nil || !h.lastSnapshot.isRecentFor(h.Last.Clusters) {
			t.Errorf("%s: %v, saved %v", c.name, err, h.lastSnapshot.at)
		}
		if h.lastSnapshot.isRecentFor([]joiner.Cluster{{ID: 0xc2}}) {
			t.Errorf("%s: the snapshot is also accepted for another cluster", c.name)
		}
		stop()
		if asked := len(sent.list) == 1; asked != c.asks || m.left > 4*time.Second {
			t.Errorf("%s: sent %q with %s left", c.name, sent.list, m.left)
		}
		if strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), c.log) {
			t.Errorf("%s: logged %s", c.name, log)
		}
	}
}

// stuck is a cluster whose snapshot never completes, as on a disk that hangs.
type stuck struct{ *calls }

func (stuck) Snapshot(context.Context, joiner.ID, []joiner.ID) (*etcdapi.Stream, error) { select {} }

// TestSnapshotBeforeRemovalHangs: the removal continues even if the snapshot hangs.
func TestSnapshotBeforeRemovalHangs(t *testing.T) {
	t.Parallel()
	h, sent, log := actor(t)
	h.API, h.Settings.Snapshots = stuck{sent}, backup.Store{Dir: t.TempDir()}
	h.Last.Clusters = []joiner.Cluster{{ID: 0xc1, Named: true, Members: []joiner.Member{{ID: 1}}}}
	h.Last.Discovery = joiner.Discovery{}
	ctx, stop := context.WithTimeout(t.Context(), 600*time.Millisecond)
	defer stop()
	if err := h.Do(ctx, decided(joiner.StepSnapshot)); err != nil || !strings.Contains(log.String(), "removing the member without a snapshot, because none could be saved: ") {
		t.Errorf("%v: %s", err, log)
	}
}
