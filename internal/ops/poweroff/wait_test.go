package poweroff

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// idleWorld only lets the time pass.
type idleWorld struct{ joiner.World }

func (idleWorld) Decided(joiner.Decision) {}

func (idleWorld) Wait(_ context.Context, d time.Duration) bool {
	<-time.After(d)
	return true
}

func TestPowerOffWaitsWhileOthersLeave(t *testing.T) {
	for name, c := range map[string]struct {
		sizes []int // the size of the cluster, at intervals of 15 seconds
		waits int
	}{
		"nothing changes":    {[]int{5, 5, 5, 5, 5, 5}, 2},
		"others leave":       {[]int{5, 4, 3, 2, 2, 2}, 5},
		"others only arrive": {[]int{2, 3, 4, 5, 6, 7}, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &leaveTimeout{World: idleWorld{}, limit: 20 * time.Second, since: time.Now()}
			waits := 0
			for _, size := range c.sizes {
				cluster := joiner.Cluster{ID: 0xc1}
				for id := range joiner.ID(size) {
					cluster.Members = append(cluster.Members, joiner.Member{ID: id + 1})
				}
				disk := joiner.Disk{State: joiner.DiskData, ClusterID: cluster.ID, MemberID: 1}
				p.Decided(joiner.Decision{Rules: joiner.RulesPowerOff, Observation: joiner.Observation{Disk: disk, Clusters: []joiner.Cluster{cluster}}})
				if !p.Wait(t.Context(), 15*time.Second) {
					break
				}
				waits++
			}
			if waits != c.waits {
				t.Errorf("%s: it waits %d times, want %d", name, waits, c.waits)
			}
		})
	}
}

func TestEarlySnapshot(t *testing.T) {
	for quorums, want := range map[string]int{"++++++": 0, "+-+-+-": 0, "+--+--": 1, "------": 1} { // at intervals of five seconds
		synctest.Test(t, func(t *testing.T) {
			saved := 0
			w := &earlySnapshot{World: idleWorld{}, save: func() { saved++ }, quorumAt: time.Now()}
			for _, quorum := range quorums {
				o := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskData, ClusterID: 0xc1, MemberID: 1}}
				if quorum == '+' {
					o.Clusters = []joiner.Cluster{{ID: 0xc1, Members: []joiner.Member{{ID: 1}}}}
				}
				w.Decided(joiner.Decision{Rules: joiner.RulesPowerOff, Observation: o})
				w.Wait(t.Context(), 5*time.Second)
			}
			if saved != want {
				t.Errorf("%s: it saves %d snapshots, want %d", quorums, saved, want)
			}
		})
	}
}
