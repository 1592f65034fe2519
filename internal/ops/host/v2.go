package host

import (
	"context"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

// addV2Data adds each cluster's data of the v2 API to the observation, if this host's etcd is too new to support that
// data.
func (h *Host) addV2Data(ctx context.Context, o *joiner.Observation) {
	for i, c := range o.Clusters {
		if o.LeavesV2(c) {
			o.Clusters[i].V2 = h.API.V2Data(ctx, c.ID)
		}
	}
}

// ownV2 returns the v2 data in this host's data directory, even while etcd runs on it.
func (h *Host) ownV2(d joiner.Disk) joiner.V2Data {
	if d.State != joiner.DiskData || !d.Running {
		return d.V2
	}
	return datadir.ReadV2(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir)
}

// warnOfV2 warns if the cluster has v2 data, which a snapshot does not include. If no member
// reports on it, this host's data directory is consulted instead.
func (h *Host) warnOfV2(ctx context.Context, c joiner.Cluster, d joiner.Disk) {
	if !c.MayHaveV2() {
		return
	}
	v := h.API.V2Data(ctx, c.ID)
	if v.At == "" && d.ClusterID == c.ID {
		v = h.ownV2(d)
	}
	if text := v.NotInSnapshot(); text != "" {
		h.Reporter.Log.Warn(text)
	}
}
