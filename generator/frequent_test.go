package generator

import (
	"strings"
	"testing"
)

func TestFrequentTimerFollowsTheSetting(t *testing.T) {
	for every, want := range map[string]struct {
		runs  bool
		timer string
	}{
		"": {}, "off": {}, "9s": {}, "often": {}, "auto": {runs: true}, "5m": {runs: true},
		"10s": {true, "[Timer]\nOnActiveSec=\nOnActiveSec=10000ms\nOnUnitActiveSec=10000ms\n"},
	} {
		out := outputFor(t, "/usr/bin/elastic-etcd", "ELASTIC_ETCD_SNAPSHOT_DIR=/srv/backups\nELASTIC_ETCD_SNAPSHOT_EVERY="+every+"\n")
		for name, part := range map[string]string{DefaultUnit: frequentTimer, "elastic-etcd-maintain.service": frequentTimer, frequentUnit: "/srv/backups"} {
			if text := textOf(t, out[name+".d"]); strings.Contains(text, part) != want.runs {
				t.Errorf("with %q, %s has:\n%s", every, name, text)
			}
		}
		if got := textOf(t, out[frequentTimer+".d"]); got != want.timer {
			t.Errorf("with %q, the timer has:\n%s", every, got)
		}
	}
}
