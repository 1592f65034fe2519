package explain

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestScreen(t *testing.T) {
	removal := Decision{File: "/var/lib/elastic-etcd/removal.json", Replay: ReplaySame,
		Rules: "join"}
	removal.Policy.Name = "n4"
	removal.Plans = []joiner.Plan{{
		Step: joiner.StepRemove, Reason: joiner.FullDead, Member: &joiner.Member{ID: 3, Name: "n3"}, Text: "the cluster is full, and n3 is dead",
		Witnesses: joiner.Witnesses{{Member: 1, URL: "http://10.0.0.1:2379"}, {Member: 2, URL: "http://10.0.0.2:2379"}},
	}}

	healthy := joiner.Health{Reached: "http://10.0.0.1:2379", Following: true}
	observed := removal
	observed.Observation.Clusters = []joiner.Cluster{{Leader: 2, Members: []joiner.Member{
		{ID: 3, Name: "n3", ClientURLs: []string{"http://10.0.0.3:2379"}}, {ID: 2, Name: "n2", Health: healthy}, {ID: 1, Name: "n1", Health: healthy},
	}}}
	observed.Otherwise = []joiner.Alternative{
		{If: "n3 had answered this host, or had been caught up with the leader's log", Plan: joiner.Plan{Step: joiner.StepRefuse, Reason: "full"}},
		{If: "--join-strategy had been add", Plan: joiner.Plan{Step: joiner.StepRefuse, Reason: "full"}},
	}

	promoted, held := removal, removal
	promoted.Plans = []joiner.Plan{{Step: joiner.StepDone, Reason: joiner.PromoteDone}}
	held.Plans = []joiner.Plan{{Step: joiner.StepDone, Reason: joiner.HoldDone, Text: "etcd may stop now"}}

	reports := map[string]screen.Drawer{
		"list":     Report{Decisions: []Decision{removal, promoted, held}},
		"evidence": Report{Decisions: []Decision{removal}, Query: Query{Member: "n3"}},
		"cluster":  Report{Decisions: []Decision{observed}, Query: Query{Member: "n3"}},
		"nothing":  Report{Query: Query{Member: "n3", Dir: "/var/lib/elastic-etcd"}},
	}

	screentest.Run(t, "testdata/screen", reports)
}
