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

// WithQuotas returns a copy of the members, and fills in the database quota of those that answer but do not
// report it in their status. It reads the quota from /metrics, which is too large to be read in every Look.
func (a *API) WithQuotas(ctx context.Context, members []joiner.Member) []joiner.Member {
	ctx, cancel := a.withProbeTimeout(ctx)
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
	for _, url := range slices.Compact(append([]string{m.Health.Reached}, a.usableClientURLs(m)...)) {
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

// parseQuota returns zero if the metrics are those of another member, which can happen behind a proxy.
func parseQuota(metrics []byte, id joiner.ID) int64 {
	quota, server := quotaMetric.FindSubmatch(metrics), serverMetric.FindSubmatch(metrics)
	isOtherMember := server != nil && string(server[1]) != id.String()
	if quota == nil || isOtherMember {
		return 0
	}
	bytes, err := strconv.ParseFloat(string(quota[1]), 64)
	if err != nil || !(math.Abs(bytes) < math.MaxInt64) {
		return 0
	}
	return int64(bytes)
}
