package etcdapi

import (
	"context"
	"math"
	"regexp"
	"slices"
	"strconv"
	"sync"

	"github.com/sttts/elastic-etcd/joiner"
)

// WithQuotas returns the members with the quota of those that answer, but do not report it in their
// status. Their /metrics have it. That page is too large to be read in each Look.
func (a *API) WithQuotas(ctx context.Context, members []joiner.Member) []joiner.Member {
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	members = slices.Clone(members)
	var asked sync.WaitGroup
	for i, m := range members {
		if m.Details.DBSize > 0 && m.Details.DBQuota == 0 {
			asked.Go(func() { members[i].Details.DBQuota = a.quotaOf(ctx, m) })
		}
	}
	asked.Wait()
	return members
}

func (a *API) quotaOf(ctx context.Context, m joiner.Member) int64 {
	for _, url := range slices.Compact(append([]string{m.Health.Reached}, a.progressURLs(m)...)) {
		r, _ := get(ctx, a.client, url+"/metrics") // without an answer, the quota is unknown
		if quota := parseQuota(r.body, m.ID); quota != 0 {
			return quota
		}
	}
	return 0
}

var (
	quotaMetric  = regexp.MustCompile(`\netcd_server_quota_backend_bytes (\S+)\n`)
	serverMetric = regexp.MustCompile(`\netcd_server_id\{server_id="(\w+)"\}`)
)

// parseQuota ignores the metrics of another member, as behind a proxy.
func parseQuota(metrics []byte, id joiner.ID) int64 {
	quota, server := quotaMetric.FindSubmatch(metrics), serverMetric.FindSubmatch(metrics)
	if quota == nil || server != nil && string(server[1]) != id.String() {
		return 0
	}
	bytes, err := strconv.ParseFloat(string(quota[1]), 64)
	if err != nil || !(math.Abs(bytes) < math.MaxInt64) {
		return 0
	}
	return int64(bytes)
}
