//go:build long

package autoscaling

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestGroupLosesLittle cuts the power of all hosts under a writing client, and restores from MinIO. It does so at the worst
// moment: a frequent snapshot has been uploaded, but its manifest has not.
func TestGroupLosesLittle(t *testing.T) {
	slots.Parallel(t)
	for name, c := range map[string]struct {
		flags []string
		goal  time.Duration
	}{"default": {nil, 75 * time.Second}, "10s": {[]string{"--snapshot-every=10s"}, 15 * time.Second}} {
		t.Run(name, func(t *testing.T) {
			g := newMinIOGroup(t, 3, c.flags...)
			g.bootstrap()
			acknowledgedAt := g.writeUntilSecondManifest()
			for _, m := range g.hosts {
				m.PowerOff()
			}

			g.forget(g.hosts)
			killed, written := time.Now(), g.app.writer.Stop()
			g.proxy.drops.Store(nil)
			g.proxy.isHeartbeatOld.Store(true)

			g.launch(1)
			g.wantRestore(0, "frequent/", "--yes")
			var got *clientv3.GetResponse
			g.waitFor("the keys", func() (err error) {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				got, err = g.app.Get(ctx, "w/", clientv3.WithPrefix())
				return err
			})

			if holes := systemd.LostKeys(got, got.Count); len(holes) > 0 {
				t.Fatalf("the restored data lacks %q", holes)
			}

			loss := killed.Sub(acknowledgedAt[got.Count]).Round(100 * time.Millisecond)
			if t.Logf("lost the last %s: %d of %d writes", loss, written-got.Count, written); loss > c.goal {
				t.Errorf("want at most %s", c.goal)
			}
		})
	}
}

// writeUntilSecondManifest lets one more frequent snapshot complete, and returns when the bucket has dropped the manifest of
// the next one. The result has the time of each write.
func (g minIOGroup) writeUntilSecondManifest() (acknowledgedAt []time.Time) {
	g.waitForUploadOfDaily()
	manifests := make(chan struct{}, 100)
	g.proxy.drops.Store(new(func(r *http.Request) bool {
		isManifest := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".zst.age.json")
		if isManifest {
			manifests <- struct{}{}
		}
		return isManifest && len(manifests) > 1
	}))

	for start, ticks := time.Now(), time.Tick(10*time.Millisecond); len(manifests) < 2; <-ticks {
		for int64(len(acknowledgedAt)) < g.app.writer.Acknowledged.Load() {
			acknowledgedAt = append(acknowledgedAt, time.Now())
		}
		if time.Since(start) > 5*time.Minute {
			g.Fatal("the hosts save no frequent snapshots")
		}
	}

	return acknowledgedAt
}

// waitForUploadOfDaily keeps the first daily snapshot from reducing the loss.
func (g minIOGroup) waitForUploadOfDaily() {
	g.waitFor("the first daily snapshot", func() error {
		for _, m := range g.hosts {
			if strings.Contains(m.Journal("--unit=elastic-etcd-snapshot.service"), "uploaded etcd-") {
				return nil
			}
		}
		return errors.New("no host has uploaded one")
	})
}
