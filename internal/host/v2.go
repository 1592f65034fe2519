package host

import (
	"context"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

// askV2 adds what the members tell of the API v2, where the etcd of this host would not take it.
func (w *Host) askV2(ctx context.Context, o *joiner.Observation) {
	for i, c := range o.Clusters {
		if o.LeavesV2(c) {
			o.Clusters[i].V2 = w.API.V2Data(ctx, c.ID)
		}
	}
}

// ownV2 returns what this host's data has of the API v2, also while etcd runs on it.
func (w *Host) ownV2(d joiner.Disk) joiner.V2Data {
	if d.State != joiner.DiskData || !d.Running {
		return d.V2
	}
	return datadir.ReadV2(w.Settings.Policy.DataDir, w.Settings.Policy.WALDir)
}

// warnOfV2 says what a snapshot of a cluster lacks. If no member tells, this host's data may.
func (w *Host) warnOfV2(ctx context.Context, c joiner.Cluster, d joiner.Disk) {
	if !c.MayHaveV2() {
		return
	}
	v := w.API.V2Data(ctx, c.ID)
	if v.At == "" && d.ClusterID == c.ID {
		v = w.ownV2(d)
	}
	if text := v.NotInSnapshot(); text != "" {
		w.Reporter.Log.Warn(text)
	}
}
