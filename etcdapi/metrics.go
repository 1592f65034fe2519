package etcdapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// metricsReader reads the /metrics of members.
type metricsReader struct {
	addrs *addressRules
	conns *conns
}

// Vitals reads the /metrics of a member. It needs no quorum, and adds no entry to the log.
func (a *API) Vitals(ctx context.Context, m joiner.Member) (Vitals, error) {
	return a.metrics.vitals(ctx, m)
}

func (mr *metricsReader) vitals(ctx context.Context, m joiner.Member) (Vitals, error) {
	ctx, cancel := mr.conns.withProbeTimeout(ctx)
	defer cancel()
	var failure error
	for _, url := range mr.addrs.reachedAndUsableURLs(m) {
		if url == "" {
			continue
		}
		asked := time.Now()
		r, err := get(ctx, mr.conns.client, url+"/metrics")
		if err == nil {
			v, id := parseVitals(r.body)
			if id == m.ID {
				v.ClockAhead = clockAhead(r.header, asked, time.Now())
				return v, nil
			}
			err = fmt.Errorf("%s/metrics are not those of member %s", url, m.ID)
		}
		failure = err // keep the last error, which is that of an advertised client URL
	}
	if failure != nil && ctx.Err() != nil {
		return Vitals{}, fmt.Errorf("%w: %w", failure, ctx.Err())
	}
	return Vitals{}, cmp.Or(failure, errors.New("the member has no client URL that this host is allowed to contact"))
}

// RoundTrip measures the round-trip time to a member that has answered, and returns 0 if that fails. It
// uses the fastest of three small requests, because a new connection, a lost packet or a busy host can only
// add time.
func (a *API) RoundTrip(ctx context.Context, m joiner.Member) (fastest time.Duration) {
	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()
	for _, url := range a.addrs.reachedAndUsableURLs(m) {
		for range 3 {
			asked := time.Now()
			if _, err := get(ctx, a.conns.client, url+"/version"); err != nil {
				break
			}
			if took := time.Since(asked); fastest == 0 || took < fastest {
				fastest = took
			}
		}
		if fastest > 0 {
			break
		}
	}
	return fastest
}

// clockAhead calculates Vitals.ClockAhead from the Date header, which has a resolution of one second.
func clockAhead(header http.Header, asked, answered time.Time) time.Duration {
	date, err := http.ParseTime(header.Get("Date"))
	if err != nil {
		return 0
	}
	return max(date.Sub(answered), 0) + min(date.Add(time.Second).Sub(asked), 0)
}

// WithQuotas returns a copy of the members, and fills in the database quota of those that answer but do not
// report it in their status. It reads the quota from /metrics, which is too large to be read in every Look.
func (a *API) WithQuotas(ctx context.Context, members []joiner.Member) []joiner.Member {
	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()
	members = slices.Clone(members)
	var asked sync.WaitGroup
	for i, m := range members {
		if m.Details.DBSize > 0 && m.Details.DBQuota == 0 {
			asked.Go(func() { members[i].Details.DBQuota = a.metrics.quotaOf(ctx, m) })
		}
	}
	asked.Wait()
	return members
}

func (mr *metricsReader) quotaOf(ctx context.Context, m joiner.Member) int64 {
	for _, url := range mr.addrs.reachedAndUsableURLs(m) {
		r, _ := get(ctx, mr.conns.client, url+"/metrics") // without an answer, the quota is unknown
		if quota := parseQuota(r.body, m.ID); quota != 0 {
			return quota
		}
	}
	return 0
}

var (
	quotaMetric  = regexp.MustCompile(`\netcd_server_quota_backend_bytes (\S+)\n`)
	serverMetric = regexp.MustCompile(`\netcd_server_id\{server_id="(\w+)"\}`)
	loginsMetric = regexp.MustCompile(`\ngrpc_server_handled_total\{grpc_code="OK",grpc_method="Authenticate",[^}]*\} (\S+)\n`)
	startMetric  = regexp.MustCompile(`\nprocess_start_time_seconds (\S+)\n`)
	heapMetric   = regexp.MustCompile(`\ngo_memstats_heap_inuse_bytes (\S+)\n`)
)

// isFromOtherMember reports whether the metrics are those of another member, which can happen behind a proxy.
func isFromOtherMember(metrics []byte, id joiner.ID) bool {
	server := serverMetric.FindSubmatch(metrics)
	return server != nil && string(server[1]) != id.String()
}

func parseQuota(metrics []byte, id joiner.ID) int64 {
	quota := quotaMetric.FindSubmatch(metrics)
	if quota == nil || isFromOtherMember(metrics, id) {
		return 0
	}
	bytes, err := strconv.ParseFloat(string(quota[1]), 64)
	if err != nil || !(math.Abs(bytes) < math.MaxInt64) {
		return 0
	}
	return int64(bytes)
}

// Logins returns how many logins each member has served. It leaves out the members whose /metrics cannot be
// read.
func (a *API) Logins(ctx context.Context, members []joiner.Member) (all []joiner.LoginCount) {
	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()
	answering := slices.DeleteFunc(slices.Clone(members), func(m joiner.Member) bool { return m.Health.Reached == "" })
	for count := range askAll(ctx, answering, a.metrics.loginsOf) {
		if count.Heap > 0 {
			all = append(all, count)
		}
	}
	return all
}

func (mr *metricsReader) loginsOf(ctx context.Context, m joiner.Member) joiner.LoginCount {
	for _, url := range mr.addrs.reachedAndUsableURLs(m) {
		r, _ := get(ctx, mr.conns.client, url+"/metrics") // without an answer, the count is unknown
		if count := parseLogins(r.body, m.ID, time.Now()); count.Heap > 0 {
			return count
		}
	}
	return joiner.LoginCount{}
}

func parseLogins(metrics []byte, id joiner.ID, now time.Time) joiner.LoginCount {
	if isFromOtherMember(metrics, id) {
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

// A host normally releases its restart lock when it starts etcd again. It cannot do so if the cluster has
// no quorum at that time, if the host has no etcd user, or if etcd is started without elastic-etcd. So the
// lock also records the start time of the etcd process that is about to stop, and counts as released as
// soon as a newer process answers.

// startedAt matches the start time of the process in /metrics, in seconds since 1970.
var startedAt = regexp.MustCompile(`(?m)^process_start_time_seconds (\S+)$`)

// processStart returns when the etcd of a member was started, in milliseconds since 1970 by the clock
// of its host, or zero if that is unknown.
func (mr *metricsReader) processStart(ctx context.Context, members []joiner.Member, id joiner.ID) int64 {
	ctx, cancel := mr.conns.withProbeTimeout(ctx)
	defer cancel()
	m, _ := memberOf(members, id)
	ask := func(ctx context.Context, url string) int64 {
		r, _ := get(ctx, mr.conns.client, url+"/metrics") // without an answer, the time is unknown
		return parseProcessStart(r.body, id)
	}
	for started := range askAll(ctx, mr.addrs.usableClientURLs(m), ask) {
		if started != 0 {
			return started
		}
	}
	return 0
}

// parseProcessStart returns zero if the metrics are those of another member, which can happen behind a
// proxy. etcd 2.3 does not include its member ID in the metrics.
func parseProcessStart(metrics []byte, id joiner.ID) int64 {
	const server = "\netcd_server_id{"
	found := startedAt.FindSubmatch(metrics)
	isOtherMember := bytes.Contains(metrics, []byte(server)) && !bytes.Contains(metrics, fmt.Appendf(nil, "%sserver_id=%q}", server, id))
	if found == nil || isOtherMember {
		return 0
	}
	seconds, err := strconv.ParseFloat(string(found[1]), 64)
	plausible := 0 < seconds && seconds < 1e12
	if err != nil || !plausible {
		return 0
	}
	return int64(seconds * 1000)
}
