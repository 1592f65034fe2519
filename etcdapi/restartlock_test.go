package etcdapi

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestParseProcessStart(t *testing.T) {
	const own, other = "#\netcd_server_id{server_id=\"a1\"} 1\n", "#\netcd_server_id{server_id=\"b2\"} 1\n"
	const start = "process_start_time_seconds 1.7982675015e+09\n"
	for metrics, want := range map[string]int64{
		own + start:                              1798267501500,
		start:                                    1798267501500,
		other + start:                            0,
		own:                                      0,
		own + "process_start_time_seconds NaN\n": 0,
	} {
		if got := parseProcessStart([]byte(metrics), 0xa1); got != want {
			t.Errorf("%q: got %d, want %d", metrics, got, want)
		}
	}
}

func TestRestartedSince(t *testing.T) {
	held := time.Unix(1798267501, 0)
	at := func(d time.Duration) int64 { return held.Add(d).UnixMilli() }
	for name, c := range map[string]struct {
		then, now int64
		restarted bool
	}{
		"the same process":       {at(-time.Second), at(-time.Second), false},
		"a restart at once":      {at(-time.Hour), at(-time.Second), true},
		"the clock was set":      {at(-time.Hour), at(-50 * time.Minute), false},
		"it does not answer":     {at(-time.Hour), 0, false},
		"it did not answer then": {0, at(time.Hour), false},
	} {
		if got := restartedSince(joiner.Intent{Since: held, Process: c.then}, c.now); got != c.restarted {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
