package host

import (
	"context"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

// ownV2 returns the v2 data in this host's data directory, even while etcd runs on it.
func ownV2(p joiner.Policy, d joiner.Disk) joiner.V2Data {
	if d.State != joiner.DiskData || !d.Running {
		return d.V2
	}
	return datadir.ReadV2(p.DataDir, p.WALDir)
}

// WarnOfV2 warns if the cluster has v2 data, which a snapshot does not include. If no member
// reports on it, this host's data directory is consulted instead.
func (h *Host) WarnOfV2(ctx context.Context, c joiner.Cluster, d joiner.Disk) {
	if !c.MayHaveV2() {
		return
	}
	v := h.API.V2Data(ctx, c.ID)
	if v.At == "" && d.ClusterID == c.ID {
		v = ownV2(h.Settings.Policy, d)
	}
	if text := v.NotInSnapshot(); text != "" {
		h.Reporter.Log.Warn(text)
	}
}
