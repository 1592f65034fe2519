package etcdapi

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Logins returns how many logins each member has served. It leaves out the members whose /metrics cannot be
// read.
func (a *API) Logins(ctx context.Context, members []joiner.Member) (all []joiner.LoginCount) {
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	answering := slices.DeleteFunc(slices.Clone(members), func(m joiner.Member) bool { return m.Health.Reached == "" })
	for count := range askAll(ctx, answering, a.loginsOf) {
		if count.Heap > 0 {
			all = append(all, count)
		}
	}
	return all
}

func (a *API) loginsOf(ctx context.Context, m joiner.Member) joiner.LoginCount {
	for _, url := range slices.Compact(append([]string{m.Health.Reached}, a.usableClientURLs(m)...)) {
		r, _ := get(ctx, a.client, url+"/metrics") // without an answer, the count is unknown
		if count := parseLogins(r.body, m.ID, time.Now()); count.Heap > 0 {
			return count
		}
	}
	return joiner.LoginCount{}
}

var (
	loginsMetric = regexp.MustCompile(`\ngrpc_server_handled_total\{grpc_code="OK",grpc_method="Authenticate",[^}]*\} (\S+)\n`)
	startMetric  = regexp.MustCompile(`\nprocess_start_time_seconds (\S+)\n`)
	heapMetric   = regexp.MustCompile(`\ngo_memstats_heap_inuse_bytes (\S+)\n`)
)

// parseLogins returns zero if the metrics are those of another member, which can happen behind a proxy.
func parseLogins(metrics []byte, id joiner.ID, now time.Time) joiner.LoginCount {
	if server := serverMetric.FindSubmatch(metrics); server != nil && string(server[1]) != id.String() {
		return joiner.LoginCount{}
	}
	value := func(metric *regexp.Regexp) float64 {
		if found := metric.FindSubmatch(metrics); found != nil {
			if v, err := strconv.ParseFloat(string(found[1]), 64); err == nil && v > 0 && v < 1<<53 {
				return v
			}
		}
		return 0
	}
	return joiner.LoginCount{Served: value(loginsMetric), Uptime: now.Sub(time.Unix(int64(value(startMetric)), 0)), Heap: int64(value(heapMetric))}
}
