package host

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// starting is a cluster of one whose etcd starts during the first probe.
type starting struct {
	Probes
	start  func()
	probes []etcdapi.Where
}

func (s *starting) Look(_ context.Context, where etcdapi.Where) etcdapi.Snapshot {
	if s.probes = append(s.probes, where); len(s.probes) == 1 {
		s.start()
	}
	self := joiner.Member{ID: where.Self, Health: joiner.Health{Reached: "http://127.0.0.1:2379"}}
	return etcdapi.Snapshot{Clusters: []joiner.Cluster{{ID: where.Data, Members: []joiner.Member{self}}}}
}

// TestEtcdStartsDuringProbe: the start carries out a recovery. The observation must not pair the running
// etcd with the record from before, which would mean that etcd runs with the old members.
func TestEtcdStartsDuringProbe(t *testing.T) {
	h, _, _ := actor(t)
	dir := realData(t)
	h.Settings.Policy.DataDir = dir
	d, err := h.ReadDisk()
	record := joiner.RecoveryRecord{Plan: "1234abcd", Cluster: d.ClusterID, Member: d.MemberID}
	for _, m := range d.Members {
		if m.ID != d.MemberID {
			record.Barred = append(record.Barred, m.ID)
		}
	}

	if err := errors.Join(err, datadir.BeginRecovery(dir, "", record)); err != nil {
		t.Fatal(err)
	}

	cluster := &starting{start: func() {
		if err := datadir.MakeAlone(dir, "", record.Mark(time.Time{})); err != nil {
			t.Fatal(err)
		}
		startsEtcd(t, dir)
	}}

	h.Probes = cluster
	o, err := h.Observe(t.Context())
	if err != nil || !o.Disk.Running || o.Disk.Recovery.Open() {
		t.Errorf("%v, running: %t, recovery %+v", err, o.Disk.Running, o.Disk.Recovery)
	}

	if !cluster.probes[len(cluster.probes)-1].Running {
		t.Error("the last probe did not know that etcd runs")
	}
}
