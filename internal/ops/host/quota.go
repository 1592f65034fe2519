package host

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// quotas holds the database quota of each member that has been asked for it. Only etcd before 3.6 needs that request.
type quotas map[joiner.ID]int64

// addTo fills in the quotas of the members. It asks each member only once.
func (q quotas) addTo(ctx context.Context, api Members, clusters []joiner.Cluster) {
	for _, c := range clusters {
		unasked := slices.DeleteFunc(slices.Clone(c.Members), func(m joiner.Member) bool {
			_, asked := q[m.ID]
			return asked || m.Details.DBSize == 0 || m.Details.DBQuota != 0
		})
		if len(unasked) > 0 {
			for _, m := range api.WithQuotas(ctx, unasked) {
				q[m.ID] = m.Details.DBQuota
			}
		}
		for i, m := range c.Members {
			c.Members[i].Details.DBQuota = cmp.Or(m.Details.DBQuota, q[m.ID])
		}
	}
}

// OwnQuotaWarning returns a warning if the database in the data directory reaches the quota of the etcd that is about
// to start on it. Otherwise it returns "".
func OwnQuotaWarning(s settings.Settings) string {
	path := filepath.Join(s.Policy.DataDir, "member", "snap", "db")
	info, err := os.Stat(path)
	if err != nil {
		return ""
	}
	return s.Next.Quota().Warning("the database "+path, info.Size())
}
