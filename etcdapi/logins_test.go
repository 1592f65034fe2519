package etcdapi

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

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
