package joiner

import (
	"testing"
	"time"
)

func TestEstimateLogins(t *testing.T) {
	const day, year, large = 24 * time.Hour, 365 * 24 * time.Hour, 1 << 30
	twoDays := LoginCount{Served: 172800, Uptime: 2 * day, Heap: large} // one a second
	for _, c := range []struct {
		name   string
		counts []LoginCount
		ttl    time.Duration
		want   KeptLogins
	}{
		{"no metrics", nil, year, KeptLogins{}},
		{"still few", []LoginCount{twoDays}, year, KeptLogins{}},
		{"each member keeps those of all", []LoginCount{twoDays, twoDays, {Uptime: day}}, year, KeptLogins{year, 127_872_000, 23_336_640_000}},
		{"they expire soon", []LoginCount{twoDays, twoDays}, time.Hour, KeptLogins{}},
		{"as many expire as come", []LoginCount{{Served: 864000, Uptime: 10 * day, Heap: large}}, 5 * day, KeptLogins{5 * day, 159_840_000, 159_840_000}},
		{"the heap shows that they are gone", []LoginCount{{Served: 864000, Uptime: 10 * day, Heap: 20 << 20}}, year, KeptLogins{}},
	} {
		if got := EstimateLogins(c.counts, c.ttl); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}
