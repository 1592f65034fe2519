package host

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// WithQuotas returns the status with the database quota of each member filled in. Only etcd before 3.6 needs extra
// requests for that.
func (h *Host) WithQuotas(ctx context.Context, s joiner.Status) joiner.Status {
	s.Cluster.Members = h.API.WithQuotas(ctx, s.Cluster.Members)
	return s
}

// addQuotas adds the members' quotas to the observation of a host that might join. It asks each member only once per
// run. A host with data skips this, so that its start is not delayed.
func (h *Host) addQuotas(ctx context.Context, o *joiner.Observation) {
	resumes := h.decidesStart && o.Disk.State == joiner.DiskData
	if o.Preflight.Quota.Bytes == 0 || o.Disk.Running || resumes {
		return
	}
	if h.quotas == nil {
		h.quotas = map[joiner.ID]int64{}
	}
	for _, c := range o.Clusters {
		unasked := slices.DeleteFunc(slices.Clone(c.Members), func(m joiner.Member) bool {
			_, asked := h.quotas[m.ID]
			return asked || m.Details.DBSize == 0 || m.Details.DBQuota != 0
		})
		if len(unasked) > 0 {
			for _, m := range h.API.WithQuotas(ctx, unasked) {
				h.quotas[m.ID] = m.Details.DBQuota
			}
		}
		for i, m := range c.Members {
			c.Members[i].Details.DBQuota = cmp.Or(m.Details.DBQuota, h.quotas[m.ID])
		}
	}
}

// OwnQuotaWarning returns a warning if the database in the data directory reaches the quota of the etcd that is about
// to start on it. Otherwise it returns "".
func (h *Host) OwnQuotaWarning() string {
	path := filepath.Join(h.Settings.Policy.DataDir, "member", "snap", "db")
	info, err := os.Stat(path)
	if err != nil {
		return ""
	}
	return h.Settings.Next.Quota().Warning("the database "+path, info.Size())
}
