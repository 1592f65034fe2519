package leave

import (
	"context"
	"errors"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// leftCluster shows no member to a probe, and records where the last one looked.
type leftCluster struct {
	host.Probes
	host.Membership
	answer error // to a removal
	last   etcdapi.Where
}

func (c *leftCluster) Look(_ context.Context, where etcdapi.Where) etcdapi.Snapshot {
	c.last = where
	return etcdapi.Snapshot{}
}

func (c *leftCluster) Remove(context.Context, joiner.ID, joiner.Member, etcdapi.Under) error {
	return c.answer
}

// hostWithData returns a host of a group, with the data directory of n3 from a cluster of three members that were killed.
func hostWithData(t *testing.T, c *leftCluster) (*host.Host, *host.Parts) {
	t.Helper()
	p := joiner.Policy{DataDir: t.TempDir(), PeerURLs: []string{"http://10.0.0.4:2380"}, Group: true}
	if out, err := exec.Command("tar", "-xzf", "../../adapter/datadir/testdata/3.6.16.tar.gz", "-C", p.DataDir).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v: %s", err, out)
	}

	parts := new(host.Parts)
	h, err := host.New(settings.Settings{Policy: p, Timeout: time.Minute, Etcd: etcdbin.Source{Given: true}}, logging.NewReporter(logrus.New()), host.Options{Parts: parts})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)

	c.Probes, c.Membership = h.API().Probes, h.API().Membership
	parts.Probes, parts.Membership = c, c
	return h, parts
}

func TestDepartureIsRecordedOnlyAfterTheOwnRemoval(t *testing.T) {
	for name, c := range map[string]struct {
		reason   joiner.Reason
		answer   error
		recorded bool
	}{
		"confirmed":      {joiner.LeaveMember, nil, true},
		"refused":        {joiner.LeaveMember, errors.New("unhealthy cluster"), false},
		"another member": {joiner.EvictDead, nil, false},
	} {
		h, _ := hostWithData(t, &leftCluster{answer: c.answer})
		disk, err := h.ReadDisk()
		if err != nil {
			t.Fatal(err)
		}
		plan := joiner.Plan{Step: joiner.StepRemove, Reason: c.reason, Cluster: disk.ClusterID, Member: &joiner.Member{ID: disk.MemberID}}
		d := &departingHost{World: host.NewWorld(h), dataDir: h.Settings().Policy.DataDir, log: h.Log()}
		d.Decided(joiner.Decision{Plan: plan, Observation: joiner.Observation{Clusters: []joiner.Cluster{{ID: disk.ClusterID, Members: disk.Members}}}})
		if err := d.Do(t.Context(), plan); !errors.Is(err, c.answer) {
			t.Errorf("%s: %v", name, err)
		}
		if disk, err = h.ReadDisk(); err != nil || (disk.Departure != nil) != c.recorded {
			t.Errorf("%s: the record is %+v (%v)", name, disk.Departure, err)
		}
	}
}

// completeToken is a discovery service at which three hosts have registered.
type completeToken struct{ discovery.Source }

func (completeToken) Look(context.Context) joiner.Discovery {
	return joiner.Discovery{Kind: joiner.KindV2, Size: 3, Entries: []joiner.Entry{
		{Value: "n0=http://10.0.0.0:2380"}, {Value: "n1=http://10.0.0.1:2380"}, {Value: "n2=http://10.0.0.2:2380"},
	}}
}

func TestPowerOffProbesNoRegistration(t *testing.T) {
	probes := &leftCluster{}
	h, parts := hostWithData(t, probes)
	parts.Sources = discovery.Several{Bootstrapping: completeToken{}}
	if _, _, err := h.Observe(t.Context()); err != nil || len(probes.last.Registered) != 3 {
		t.Fatalf("a host that stays up probes %q (%v)", probes.last.Registered, err)
	}

	Adjust(&parts.Settings)
	if _, _, err := removeOwnMember(t.Context(), h); err != nil || len(probes.last.Registered) > 0 || len(probes.last.Known) != 3 {
		t.Errorf("a host that powers off probes %q and the members %v (%v)", probes.last.Registered, probes.last.Known, err)
	}
}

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
