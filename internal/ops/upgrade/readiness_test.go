package upgrade

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestReadinessOf(t *testing.T) {
	reads := datadir.V2Replay{Entries: true, Requests: true}
	for name, c := range map[string]struct {
		log  datadir.V2Replay
		v2   joiner.V2Data
		to   int64
		want joiner.Readiness
	}{
		"a clean log":                  {to: 7, want: joiner.Ready},
		"entries of 3.5, before 3.6":   {log: datadir.V2Replay{Entries: true}, to: 6, want: joiner.Ready},
		"entries of 3.5, before 3.7":   {log: datadir.V2Replay{Entries: true}, to: 7, want: joiner.HasOldEntries},
		"quorum reads":                 {log: reads, to: 6, want: joiner.HasOldEntries},
		"quorum reads that may go on":  {log: reads, v2: joiner.V2Data{At: "http://n1:2379"}, to: 6, want: joiner.HasV2Data},
		"writes in the log":            {log: datadir.V2Replay{Entries: true, Requests: true, Writes: true}, to: 6, want: joiner.HasV2Data},
		"v2 keys in the raft snapshot": {v2: joiner.V2Data{Saved: true}, to: 6, want: joiner.HasV2Data},
	} {
		if got := readinessOf(c.log, c.v2, joiner.Version{Major: 3, Minor: c.to}); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
