package risk

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestOldRestartLock(t *testing.T) {
	for name, c := range map[string]struct {
		age               time.Duration
		leased, restarted bool
		want              bool
	}{
		"just taken":                {age: time.Minute, leased: true},
		"forgotten":                 {age: time.Hour, want: true},
		"by a clock that is ahead":  {age: -time.Hour, want: true},
		"elections prolong a lease": {age: time.Hour, leased: true, want: true},
		"its etcd has restarted":    {age: time.Hour, restarted: true},
	} {
		f := healthy(3)
		cluster := &f.Status.Cluster
		cluster.RestartLock = &joiner.Lock{Member: cluster.Members[1].ID, Purpose: joiner.ToStop, Since: f.Now.Add(-c.age), Restarted: c.restarted}
		if c.leased {
			cluster.Lock = &joiner.Lock{Purpose: joiner.ToStop, Left: joiner.Duration(time.Minute)}
		}
		named := slices.ContainsFunc(Find(*f), func(r Risk) bool {
			return r.Code == RestartLockOld && r.Members[0].ID == cluster.RestartLock.Member && strings.HasSuffix(r.Remedy.String(), "hold --release")
		})
		if named != c.want {
			t.Errorf("%s: named is %v", name, named)
		}
	}
}
