package maintain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestPlanRescue varies a cluster of three full members, of which the first is the leader and has the alarm.
func TestPlanRescue(t *testing.T) {
	for name, c := range map[string]struct {
		change func([]joiner.Member)
		want   string
	}{
		"all follow":           {func([]joiner.Member) {}, "turns 231"},
		"a learner":            {func(m []joiner.Member) { m[1].Learner = true }, `turns 31 [member 2 ("") is a learner`},
		"one is down":          {func(m []joiner.Member) { m[2].Details = joiner.Details{} }, `turns 21 [member 3 ("") does not answer`},
		"cleared by hand":      {func(m []joiner.Member) { m[0].Alarms = nil }, "turns 231"},
		"no alarm, one down":   {func(m []joiner.Member) { m[0].Alarms, m[2].Details = nil, joiner.Details{} }, "still accepts writes"},
		"the defect, one lags": {func(m []joiner.Member) { m[0].Details.Version, m[2].Health = "3.5.16", joiner.Health{} }, "not all members are caught up"},
		"during a recovery":    {func(m []joiner.Member) { m[1].Alarms = []string{joiner.AlarmRecovery} }, "recover command"},
	} {
		s := joiner.Status{Quorum: true, Cluster: joiner.Cluster{Leader: 1}}
		for id := range joiner.ID(3) {
			s.Cluster.Members = append(s.Cluster.Members, joiner.Member{
				ID: id + 1, ClientURLs: []string{"http://n:2379"}, Version: joiner.Version{Major: 3, Minor: 5},
				Health:  joiner.Health{Reached: "http://n:2379", Following: true, QuorumConfirmed: true},
				Details: joiner.Details{Version: "3.5.35", DBSize: 90, DBQuota: 100},
			})
		}
		s.Cluster.Members[0].Alarms = []string{joiner.AlarmNoSpace}
		c.change(s.Cluster.Members)
		plan, err := planNoSpace(s)
		got := "turns "
		for _, m := range plan.members {
			got += m.ID.String()
		}
		if got = fmt.Sprintln(got, plan.warnings, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %swant %s", name, got, c.want)
		}
	}
}

// TestPrefixes: the largest key prefixes are found among many, although only a limited number is kept in memory.
func TestPrefixes(t *testing.T) {
	var all prefixCounter
	for i := range 10_000 {
		if all.add(fmt.Sprintf("/%04d/key", i), 1); len(all.below) > prefixesCounted {
			t.Fatalf("%d prefixes are kept", len(all.below))
		}
		if i == 5000 {
			all.add("/5000/lock/a", 3000)
		}
	}

	all.add("job-1", 4000)
	all.add("job-2", 4000)
	all.add(strings.Repeat("\xff", 1000), 2000)
	var b strings.Builder
	writePrefixes(&b, all.largest()[:3], "")
	want := `"job-": 8.0 kB in 2 keys
"/5000/": 3.0 kB in 2 keys
  "/5000/lock/": 3.0 kB in 1 key
  "/5000/key": 0.0 kB in 1 key
"` + strings.Repeat(`\xff`, prefixLength) + `": 2.0 kB in 1 key
`
	if b.String() != want {
		t.Errorf("got\n%swant\n%s", b.String(), want)
	}
}

// Member 1 runs on this host and has been defragmented. The free disk space of member 2 is unknown.
func TestDisks(t *testing.T) {
	for name, c := range map[string]struct {
		disks disks
		other joiner.Details
		want  string
	}{
		"it would crash":          {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.5.16", DBSize: 95 * mb, DBQuota: 100 * mb}, "<nil> still to defragment: member 2"},
		"so would 3.4":            {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.4.34", DBSize: 95 * mb, DBQuota: 100 * mb}, "<nil> still to defragment: member 2"},
		"it would survive":        {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.5.17", DBSize: 95 * mb, DBQuota: 100 * mb}, "<nil> <nil>"},
		"the operator has looked": {disks{othersHaveRoom: true}, joiner.Details{Version: "3.5.16", DBSize: 95 * mb, DBQuota: 100 * mb}, "<nil> <nil>"},
		"its host has done it":    {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.5.16", DBSize: 11 * mb, DBQuota: 100 * mb}, "<nil> <nil>"},
		"no quota, and large":     {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.5.16", DBSize: 95 * mb}, "<nil> still to defragment: member 2"},
		"no quota, and small":     {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.5.16", DBSize: 11 * mb}, "<nil> <nil>"},
		"this disk is full":       {disks{own: 1, free: 13 * mb}, joiner.Details{}, "the disk of this host's member has 13"},
	} {
		cluster := joiner.Cluster{Members: []joiner.Member{
			{ID: 1, Details: joiner.Details{Version: "3.5.16", DBSize: 10 * mb, DBQuota: 100 * mb}},
			{ID: 2, Details: c.other},
		}}
		if got := fmt.Sprintln(c.disks.requireRoomForCopy(cluster), c.disks.checkNoneLeft(cluster, 10*mb)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %swant %s", name, got, c.want)
		}
	}
}
