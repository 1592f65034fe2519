package etcdapi

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestParseQuota(t *testing.T) {
	const own, quota = "\netcd_server_id{server_id=\"a1\"} 1", "\netcd_server_quota_backend_bytes "
	for metrics, want := range map[string]int64{
		own + quota + "2.147483648e+09\n": 1 << 31,
		own + quota + "-1\n":              -1,
		own + quota + "NaN\n":             0,
		own + quota + "1e30\n":            0,
		own + "\n":                        0,
		"\netcd_server_id{server_id=\"b2\"} 1" + quota + "5\n": 0,
	} {
		if got := parseQuota([]byte(metrics), 0xa1); got != want {
			t.Errorf("%q: got %d, want %d", metrics, got, want)
		}
	}
}

func TestParseLogins(t *testing.T) {
	const page = `
etcd_server_id{server_id="a1"} 1
go_memstats_heap_inuse_bytes 5.385552e+06
grpc_server_handled_total{grpc_code="InvalidArgument",grpc_method="Authenticate",grpc_service="etcdserverpb.Auth",grpc_type="unary"} 7
grpc_server_handled_total{grpc_code="OK",grpc_method="Authenticate",grpc_service="etcdserverpb.Auth",grpc_type="unary"} 1.2e+06
process_start_time_seconds 1.79830268866e+09
`
	now := time.Unix(1798302688+60, 0)
	if got, want := parseLogins([]byte(page), 0xa1, now), (joiner.LoginCount{Served: 1.2e6, Uptime: time.Minute, Heap: 5385552}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}

	if got := parseLogins([]byte(page), 0xa2, now); got != (joiner.LoginCount{}) {
		t.Errorf("of another member: %+v", got)
	}

	if got := parseLogins([]byte(strings.Replace(page, "1.2e+06", "NaN", 1)), 0xa1, now); got.Served != 0 {
		t.Errorf("no number: %+v", got)
	}
}

// The samples are the /metrics of real servers, without the gRPC, Go runtime and debugging metrics.
func TestParseHealthSample(t *testing.T) {
	for _, version := range []string{"3.4.34", "3.7.3"} {
		page, err := os.ReadFile("testdata/vitals-" + version + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		v, member := parseHealthSample(page)
		if member == 0 || v.Version != version || !v.HasLeader || v.LeaderChanges != 1 || v.KeepaliveBytes == 0 || v.Started.Year() != 2026 {
			t.Errorf("%s: member %s has %+v", version, member, v)
		}
		for name, h := range map[string]Histogram{"the log": v.WALSyncs, "the database": v.Commits} {
			if len(h.Buckets) != 14 || h.Buckets[13] != (Bucket{8.192, h.Count}) || h.Sum == 0 {
				t.Errorf("%s: the syncs of %s are %+v", version, name, h)
			}
		}
		if len(v.Peers) != 1 {
			t.Errorf("%s: peers %+v", version, v.Peers)
		}
		for id, peer := range v.Peers {
			if id == member || !peer.Connected || peer.RoundTrips.Count == 0 {
				t.Errorf("%s: peer %s is %+v", version, id, peer)
			}
		}
	}
}

func TestParseRoundTripBuckets(t *testing.T) {
	const name = "etcd_network_peer_round_trip_time_seconds"
	v, _ := parseHealthSample([]byte(name + `_bucket{To="a",le="0.0004"} 7` + "\n" + name + `_bucket{To="a",le="+Inf"} 9` + "\n"))
	if got := v.Peers[0xa].RoundTripBuckets; len(got) != 1 || got[0] != (Bucket{0.0004, 7}) {
		t.Errorf("got %+v", got)
	}
}

func TestParseForgedHealthSample(t *testing.T) {
	v, member := parseHealthSample([]byte("etcd_server_id{server_id=\"x\"} 1\netcd_server_leader_changes_seen_total NaN\n" +
		"etcd_server_heartbeat_send_failures_total 1e300\netcd_disk_wal_fsync_duration_seconds_sum -1\netcd_\n"))
	if member != 0 || v.LeaderChanges != 0 || v.LateHeartbeats != 0 || v.WALSyncs.Sum != 0 {
		t.Errorf("member %s has %+v", member, v)
	}
}

func TestClockAhead(t *testing.T) {
	asked := time.Date(2026, 1, 1, 12, 0, 0, 5e8, time.UTC)
	for shown, want := range map[time.Duration]time.Duration{0: 0, time.Second: 0, 10 * time.Second: 8500 * time.Millisecond, -10 * time.Second: -9500 * time.Millisecond} {
		header := http.Header{"Date": {asked.Add(shown).Format(http.TimeFormat)}}
		if got := clockAhead(header, asked, asked.Add(time.Second)); got != want {
			t.Errorf("a clock that is %s ahead: %s, want %s", shown, got, want)
		}
	}
}

func TestParseLoad(t *testing.T) {
	v, _ := parseHealthSample([]byte("etcd_debugging_mvcc_watcher_total 56\nprocess_open_fds 88\n"))

	if got, want := [2]int{v.Watchers, v.OpenFiles}, [2]int{56, 88}; got != want {
		t.Errorf("watchers and open files = %d, want %d", got, want)
	}
}
