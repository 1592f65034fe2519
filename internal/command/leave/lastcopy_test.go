package leave

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestMayHaveLastCopy(t *testing.T) {
	running, stopped := joiner.Disk{MemberID: 1, Running: true}, joiner.Disk{MemberID: 1}
	sound, corrupt := []joiner.Cluster{{}}, []joiner.Cluster{{Members: []joiner.Member{{Alarms: []string{"CORRUPT"}}}}}
	for name, c := range map[string]struct {
		disk       joiner.Disk
		clusters   []joiner.Cluster
		left, want bool
	}{
		"no data":                      {},
		"has left":                     {disk: running, clusters: sound, left: true},
		"has left a corrupt member":    {disk: running, clusters: corrupt, left: true, want: true},
		"stays":                        {disk: running, clusters: sound, want: true},
		"stopped beside a quorum":      {disk: stopped, clusters: sound},
		"stopped beside a corrupt one": {disk: stopped, clusters: corrupt, want: true},
		"stopped without a quorum":     {disk: stopped, want: true},
		"left at an earlier power-off": {disk: joiner.Disk{MemberID: 1, Departure: &joiner.Departure{}}},
		"restored, and never started":  {disk: joiner.Disk{MemberID: 1, NeverStarted: true}},
	} {
		if got := mayHaveLastCopy(joiner.Observation{Disk: c.disk, Clusters: c.clusters}, c.left); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestCopyWhileWaiting(t *testing.T) {
	for name, c := range map[string]struct {
		wait            time.Duration
		stays           bool
		begun, finished int
	}{
		"leaves at once":               {time.Second, false, 0, 0},
		"leaves during the first copy": {6 * time.Second, false, 1, 0},
		"stays during the first copy":  {6 * time.Second, true, 1, 1},
		"stays during the second copy": {21 * time.Second, true, 2, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			begun, finished := 0, 0
			stop := copyInBackground(t.Context(), func(ctx context.Context) error {
				begun++
				sleep.For(ctx, 5*time.Second)
				if ctx.Err() == nil {
					finished++
				}
				return ctx.Err()
			}, logrus.New())

			sleep.For(t.Context(), c.wait)
			stop(c.stays)
			if begun != c.begun || finished != c.finished {
				t.Errorf("%s: %d copies were begun, and %d finished", name, begun, finished)
			}
		})
	}
}
