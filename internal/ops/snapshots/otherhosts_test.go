package snapshots

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestOnlyOldDataPointsToOtherHosts(t *testing.T) {
	now := time.Now()
	d := &joiner.Disk{MemberID: 1, Members: []joiner.Member{{ID: 1, Name: "n1"}, {ID: 2, Name: "n2"}}}
	for age, want := range map[time.Duration]bool{time.Minute: false, time.Hour: true} {
		if got := newerElsewhere(d, now.Add(-age), now); strings.HasSuffix(got, " on n2") != want {
			t.Errorf("newerElsewhere() after %s = %q, want n2 to be named: %t", age, got, want)
		}
	}
}
