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
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

type metricsReader struct {
	addrs *addressRules
	conns *conns
}

// HealthSample reads the /metrics of a member. It needs no quorum, and adds no entry to the log.
func (a *API) HealthSample(ctx context.Context, m joiner.Member) (HealthSample, error) {
	return a.metrics.vitals(ctx, m)
}

func (mr *metricsReader) vitals(ctx context.Context, m joiner.Member) (HealthSample, error) {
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
			v, id := parseHealthSample(r.body)
			if id == m.ID {
				v.ClockAhead = clockAhead(r.header, asked, time.Now())
				return v, nil
			}
			err = fmt.Errorf("%s/metrics are not those of member %s", url, m.ID)
		}
		failure = err // keep the last error, which is that of an advertised client URL
	}

	if failure != nil && ctx.Err() != nil {
		return HealthSample{}, fmt.Errorf("%w: %w", failure, ctx.Err())
	}

	return HealthSample{}, cmp.Or(failure, errors.New("the member has no client URL that this host is allowed to contact"))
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

// clockAhead calculates HealthSample.ClockAhead from the Date header, which has a resolution of one second.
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
	answering := filter.Keep(members, func(m joiner.Member) bool { return m.Health.Reached != "" })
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

// HealthSample are the health metrics of a member: the counters that reveal stalls. They are reset when its
// process restarts.
type HealthSample struct {
	Version string    `json:"version"`
	Started time.Time `json:"started"` // by the clock of its host
	// ClockAhead is how far the member's clock is ahead of this host's, or negative if it is behind. The
	// measurement is imprecise, so this is the smallest difference that is certain.
	ClockAhead time.Duration `json:"-"`

	HasLeader      bool `json:"has_leader"`
	Leads          bool `json:"leads"`
	LeaderChanges  int  `json:"leader_changes"`
	LateHeartbeats int  `json:"late_heartbeats"`
	// KeepaliveBytes counts the keepalives that all peers have sent to this member.
	KeepaliveBytes float64 `json:"keepalive_bytes"`
	// SlowApplies counts the requests that took longer than etcd's limit for a warning, by default 100 ms.
	SlowApplies     int `json:"slow_applies"`
	FailedProposals int `json:"failed_proposals"`
	// Requests counts the applied proposals and the reads, and ClientBytes the traffic with clients.
	Requests    int   `json:"requests"`
	ClientBytes int64 `json:"client_bytes"`
	// Watchers and OpenFiles, which include the connections, are the current numbers.
	Watchers  int `json:"-"`
	OpenFiles int `json:"-"`

	WALWrites Histogram `json:"wal_writes"` // empty before etcd 3.5.16
	WALSyncs  Histogram `json:"wal_syncs"`
	Commits   Histogram `json:"commits"` // of the database
	Defrags   Histogram `json:"defrags"` // without buckets

	Peers map[joiner.ID]PeerHealthSample `json:"peers"`
}

// PeerHealthSample are a member's metrics about one of its peers.
type PeerHealthSample struct {
	Connected   bool `json:"connected"`
	Disconnects int  `json:"disconnects"`
	// RoundTrips has no buckets. etcd adds a smoothed value every 30 seconds.
	RoundTrips Histogram `json:"round_trips"`
	// RoundTripBuckets are kept separately from RoundTrips, because they are not stored in the history of
	// health samples.
	RoundTripBuckets []Bucket `json:"-"`
}

// Histogram counts durations. All its times are seconds.
type Histogram struct {
	Count   int      `json:"count"`
	Sum     float64  `json:"sum"`
	Buckets []Bucket `json:"buckets,omitempty"` // ascending, without the +Inf bucket
}

// Bucket counts all durations up to a limit.
type Bucket struct {
	UpTo  float64 `json:"le"`
	Count int     `json:"n"`
}

// parseHealthSample parses /metrics, and also returns the ID of the member that they belong to. It reads only the
// few lines that it needs, because a full parser would double the cost of an idle run of maintain.
func parseHealthSample(page []byte) (v HealthSample, member joiner.ID) {
	v.Peers = map[joiner.ID]PeerHealthSample{}
	for line := range bytes.Lines(page) {
		if !bytes.HasPrefix(line, []byte("etcd_")) && !bytes.HasPrefix(line, []byte("process_")) {
			continue
		}
		s, valid := parseSample(string(line))
		switch {
		case !valid:
		case s.name == "etcd_server_id":
			member, _ = joiner.ParseID(s.label("server_id"))
		case strings.HasPrefix(s.name, "etcd_network_"):
			v.addNetwork(s)
		default:
			v.add(s)
		}
	}

	return v, member
}

func (v *HealthSample) add(s sample) {
	switch s.name {
	case "etcd_server_version":
		v.Version = s.label("server_version")
	case "process_start_time_seconds":
		v.Started = time.UnixMilli(int64(min(s.value, 1e11) * 1000)).UTC()
	case "etcd_server_has_leader":
		v.HasLeader = s.value > 0
	case "etcd_server_is_leader":
		v.Leads = s.value > 0
	case "etcd_server_leader_changes_seen_total":
		v.LeaderChanges = int(s.value)
	case "etcd_server_heartbeat_send_failures_total":
		v.LateHeartbeats = int(s.value)
	case "etcd_server_slow_apply_total":
		v.SlowApplies = int(s.value)
	case "etcd_debugging_mvcc_watcher_total":
		v.Watchers = int(s.value)
	case "process_open_fds":
		v.OpenFiles = int(s.value)
	case "etcd_server_proposals_failed_total":
		v.FailedProposals = int(s.value)
	case "etcd_server_proposals_applied_total", "etcd_mvcc_range_total":
		v.Requests += int(s.value)
	}

	v.WALWrites.add("etcd_disk_wal_write_duration_seconds", s)
	v.WALSyncs.add("etcd_disk_wal_fsync_duration_seconds", s)
	v.Commits.add("etcd_disk_backend_commit_duration_seconds", s)
	v.Defrags.addTotals("etcd_disk_backend_defrag_duration_seconds", s)
}

func (v *HealthSample) addNetwork(s sample) {
	if s.name == "etcd_network_peer_received_bytes_total" && s.label("From") == "0" { // a keepalive has no sender ID
		v.KeepaliveBytes = s.value
	}

	if strings.HasPrefix(s.name, "etcd_network_client_grpc_") {
		v.ClientBytes += int64(s.value)
	}

	id, err := joiner.ParseID(cmp.Or(s.label("Remote"), s.label("To")))
	if err != nil || len(v.Peers) >= maxMembers {
		return
	}

	p := v.Peers[id]
	switch s.name {
	case "etcd_network_active_peers":
		p.Connected = s.value > 0
	case "etcd_network_disconnected_peers_total":
		p.Disconnects = int(s.value)
	case "etcd_network_peer_round_trip_time_seconds_sum", "etcd_network_peer_round_trip_time_seconds_count":
		p.RoundTrips.addTotals("etcd_network_peer_round_trip_time_seconds", s)
	case "etcd_network_peer_round_trip_time_seconds_bucket":
		p.RoundTripBuckets = appendBucket(p.RoundTripBuckets, s)
	default:
		return
	}

	v.Peers[id] = p
}

// maxBuckets is more than any histogram of etcd has.
const maxBuckets = 32

func (h *Histogram) add(name string, s sample) {
	h.addTotals(name, s)
	if rest, ours := strings.CutPrefix(s.name, name); ours && rest == "_bucket" {
		h.Buckets = appendBucket(h.Buckets, s)
	}
}

func appendBucket(buckets []Bucket, s sample) []Bucket {
	upTo, valid := parseValue(s.label("le"))
	if !valid || len(buckets) >= maxBuckets {
		return buckets
	}
	return append(buckets, Bucket{upTo, int(s.value)})
}

func (h *Histogram) addTotals(name string, s sample) {
	switch rest, ours := strings.CutPrefix(s.name, name); {
	case ours && rest == "_count":
		h.Count = int(s.value)
	case ours && rest == "_sum":
		h.Sum = s.value
	}
}

// sample is a line of /metrics.
type sample struct {
	name, labels string
	value        float64
}

func parseSample(line string) (s sample, valid bool) {
	series, value, _ := strings.Cut(strings.TrimSpace(line), " ")
	s.name, s.labels, _ = strings.Cut(series, "{")
	s.value, valid = parseValue(value)
	return s, valid
}

// parseValue accepts only values that are possible for a counter.
func parseValue(text string) (float64, bool) {
	value, err := strconv.ParseFloat(text, 64)
	return value, err == nil && value >= 0 && value < math.MaxInt64/2
}

func (s sample) label(name string) string {
	_, rest, _ := strings.Cut(s.labels, name+`="`)
	value, _, _ := strings.Cut(rest, `"`)
	return value[:min(len(value), 64)]
}
