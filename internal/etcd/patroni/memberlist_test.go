package patroni

import (
	"testing"
	"time"
)

func TestRemovalDelay(t *testing.T) {
	const second, minute, hour = time.Second, time.Minute, time.Hour
	node := []byte(`{"conn_url":"postgres://10.0.0.1:5432/postgres","version":"4.1.5"}`)
	running := map[string][]byte{"/service/a/members/n": node}
	withSlower := map[string][]byte{"/service/a/members/n": node, "/service/b/members/n": node, "/service/b/config": []byte(`{"ttl":60}`)}
	stopped := map[string][]byte{"/service/a/initialize": []byte("1"), "/service/a/config": []byte("{}")}
	foreign := map[string][]byte{"/club/members/ann": []byte("{}")}
	uptimes := func(leaving time.Duration, remaining ...time.Duration) Removal { return Removal{leaving, remaining} }

	for _, c := range []struct {
		name    string
		removal Removal
		keys    map[string][]byte
		want    time.Duration
	}{
		{"the oldest new member decides", uptimes(hour, second, minute), running, 270 * second},
		{"the longest ttl decides", uptimes(hour, second, minute), withSlower, 10 * minute},
		{"the old member was restarted before the others joined", uptimes(2*minute, second, minute), running, 270 * second},
		{"a start in the future adds nothing", uptimes(hour, -hour), running, 330 * second},
		{"one member is old enough", uptimes(hour, second, 6*minute), running, 0},
		{"all have started together", uptimes(minute+second, minute, minute), running, 0},
		{"an older member remains", uptimes(minute, second, 2*minute), running, 0},
		{"no member remains", uptimes(hour), running, 0},
		{"Patroni is stopped", uptimes(hour, second), stopped, 0},
		{"the keys are not Patroni's", uptimes(hour, second), foreign, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got, _ := c.removal.Delay(ClustersIn(c.keys)); got != c.want {
				t.Errorf("Delay() = %s, want %s", got, c.want)
			}
		})
	}
}
