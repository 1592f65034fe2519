package etcdapi

import (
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
