package etcdapi

import "testing"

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
