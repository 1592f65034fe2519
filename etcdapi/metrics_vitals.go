package etcdapi

import (
	"bytes"
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Vitals are the health metrics of a member: the counters that reveal stalls. They are reset when its
// process restarts.
type Vitals struct {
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

	WALWrites Histogram `json:"wal_writes"` // empty before etcd 3.5.16
	WALSyncs  Histogram `json:"wal_syncs"`
	Commits   Histogram `json:"commits"` // of the database
	Defrags   Histogram `json:"defrags"` // without buckets

	Peers map[joiner.ID]PeerVitals `json:"peers"`
}

// PeerVitals are a member's metrics about one of its peers.
type PeerVitals struct {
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

// parseVitals parses /metrics, and also returns the ID of the member that they belong to. It reads only the
// few lines that it needs, because a full parser would double the cost of an idle run of maintain.
func parseVitals(page []byte) (v Vitals, member joiner.ID) {
	v.Peers = map[joiner.ID]PeerVitals{}
	for line := range bytes.Lines(page) {
		if !bytes.HasPrefix(line, []byte("etcd_")) && !bytes.HasPrefix(line, []byte("process_start")) {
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

func (v *Vitals) add(s sample) {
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

func (v *Vitals) addNetwork(s sample) {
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
