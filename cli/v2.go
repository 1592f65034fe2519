package cli

import (
	"context"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

// askV2 adds what the members tell of the API v2, where the etcd of this host would not take it.
func (w *host) askV2(ctx context.Context, o *joiner.Observation) {
	for i, c := range o.Clusters {
		if o.LeavesV2(c) {
			o.Clusters[i].V2 = w.api.V2Data(ctx, c.ID)
		}
	}
}

// ownV2 returns what this host's data has of the API v2, also while etcd runs on it.
func (w *host) ownV2(d joiner.Disk) joiner.V2Data {
	if d.State != joiner.DiskData || !d.Running {
		return d.V2
	}
	return datadir.ReadV2(w.s.policy.DataDir, w.s.policy.WALDir)
}

// warnOfV2 says what a snapshot of a cluster lacks. If no member tells, this host's data may.
func (w *host) warnOfV2(ctx context.Context, c joiner.Cluster, d joiner.Disk) {
	if !c.MayHaveV2() {
		return
	}
	v := w.api.V2Data(ctx, c.ID)
	if v.At == "" && d.ClusterID == c.ID {
		v = w.ownV2(d)
	}
	if text := v.NotInSnapshot(); text != "" {
		w.reporter.log.Warn(text)
	}
}

// warnOfLostV2 says what a restore does not bring back. This host's old data may name it.
func warnOfLostV2(w *host, found shownSnapshot) {
	d, _ := w.readDisk() // the decision reads it again, and says what is wrong
	if text := d.V2.NotInSnapshot(); text != "" {
		w.reporter.log.Warn(text)
	} else if d.State != joiner.DiskData && found.Etcd.HasV2() {
		w.reporter.log.Info("if the cluster had keys of the API v2, they are in no snapshot, and are not restored")
	}
}
