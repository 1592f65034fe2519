package joiner

import (
	"testing"
	"time"
)

func TestDecideTurn(t *testing.T) {
	const hour, second = Duration(time.Hour), Duration(time.Second)
	for name, tt := range map[string]struct {
		health Health
		change func(*Cluster)
		want   Turn
	}{
		"silent for long, and follows":  {health: Health{Silent: hour, Following: true}, want: TurnGoesOn},
		"lags, and its log moves":       {health: Health{Silent: hour}, want: TurnGoesOn},
		"receives a snapshot":           {health: Health{Silent: hour, Stalled: hour, Receiving: true}, want: TurnGoesOn},
		"its log has just stopped":      {health: Health{Silent: hour, Stalled: second}, want: TurnStalls},
		"answers, on a disk that hangs": {health: Health{Reached: "http://10.0.0.3:2380", Stalled: second}, want: TurnStalls},
		"for the time of a hold":        {health: Health{Silent: hour, Stalled: Duration(IntentTime)}, want: TurnIsLost},
		"the leader does not say":       {Health{Stalled: hour}, func(c *Cluster) { c.ProgressUnknown = "refused" }, TurnGoesOn},
		"another cluster answers":       {Health{Stalled: hour}, func(c *Cluster) { c.ID++ }, TurnGoesOn},
		"it was removed":                {Health{}, func(c *Cluster) { c.Members = c.Members[:2] }, TurnIsLost},
	} {
		c := cluster("healthy healthy healthy")
		id, member := c.ID, c.Members[2].ID
		c.Members[2].Health = tt.health
		if tt.change != nil {
			tt.change(&c)
		}
		if got := DecideTurn(Observation{Clusters: []Cluster{c}}, id, member); got != tt.want {
			t.Errorf("%s: the defragmentation lock %s, want that it %s", name, got, tt.want)
		}
	}
}
