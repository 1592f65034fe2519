package render

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

const second = joiner.Duration(time.Second)

// statusCluster has one member of each kind.
func statusCluster() joiner.Cluster {
	url := func(n string) []string { return []string{"http://10.0.0." + n + ":2380"} }
	client := func(n string) []string { return []string{"http://10.0.0." + n + ":2379"} }
	return joiner.Cluster{ID: 0xc1, Named: true, From: "http://10.0.0.1:2379", API: "v3", Version: joiner.Version{Major: 3, Minor: 6}, Leader: 1, Term: 7, Members: []joiner.Member{
		{ID: 1, Name: "n1", PeerURLs: url("1"), ClientURLs: client("1"), Version: joiner.Version{Major: 3, Minor: 6},
			Details: joiner.Details{Version: "3.6.11", DBSize: 25_300_000, DBInUse: 10_100_000, Committed: 110, Applied: 110},
			Health:  joiner.Health{Reached: "http://10.0.0.1:2379", Match: 100, Following: true}},
		{ID: 2, Name: "n2\x1b[31m\u009b", PeerURLs: url("2"), ClientURLs: client("2"), Alarms: []string{"NOSPACE"},
			Health: joiner.Health{Match: 60, Unreachable: 2 * second, Stalled: 2 * second}},
		{ID: 3, PeerURLs: url("3"), Learner: true},
	}}
}

// statusOf returns the status of a cluster for host 1, which has no data.
func statusOf(change func(*joiner.Cluster, *joiner.Observation)) joiner.Status {
	c, o := statusCluster(), joiner.Observation{}
	if change != nil {
		change(&c, &o)
	}
	if c.ID != 0 {
		o.Clusters = []joiner.Cluster{c}
	}
	s, _ := joiner.StatusOf(joiner.Policy{PeerURLs: []string{"http://10.0.0.1:2380"}, Announces: true}, o)
	return s
}

// piped returns the page of a status as a pipe gets it.
func piped(s joiner.Status) string { return screen.Pipe.Render(StatusPage{Status: s, Now: noon}) }

// voters makes a cluster of n voters, with some of them healthy.
func voters(n, healthy int) func(*joiner.Cluster, *joiner.Observation) {
	return func(c *joiner.Cluster, _ *joiner.Observation) {
		one := c.Members[0]
		c.Members = nil
		for i := range n {
			one.ID, one.Health.Following = joiner.ID(i+1), i < healthy
			c.Members = append(c.Members, one)
		}
	}
}
