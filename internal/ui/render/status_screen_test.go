package render

import (
	"fmt"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

// threeHosts is a healthy cluster whose members are not listed in the order of their names.
func threeHosts() joiner.Cluster {
	c := statusCluster()
	c.Members = nil
	for _, id := range []joiner.ID{3, 1, 2} {
		name := fmt.Sprintf("10.0.0.%d", id)
		c.Members = append(c.Members, joiner.Member{
			ID: id, Name: name, PeerURLs: []string{"https://" + name + ":2380"}, ClientURLs: []string{"https://" + name + ":2379"}, Version: c.Version,
			Details: joiner.Details{Version: "3.6.99", DBSize: 33_000, DBQuota: 2 << 30, CertificateEnds: noon.Add(364 * day)},
			Health:  joiner.Health{Reached: "https://" + name + ":2379", Match: 100, Following: true},
		})
	}
	return c
}

var statusScenes = map[string]func(*joiner.Cluster, *StatusPage){
	"healthy": func(_ *joiner.Cluster, v *StatusPage) {
		v.Extras.Backup = snapcatalog.Backup{Kind: snapcatalog.ToBucket, Place: "s3://backups", Newest: noon.Add(-time.Minute)}
		v.Extras.Backup.Window.From = noon.Add(-day)
		v.Extras.Backup.Window.Until = noon
	},
	"learner": func(c *joiner.Cluster, _ *StatusPage) { c.Members[0].Learner = true },
	"defects": func(c *joiner.Cluster, v *StatusPage) {
		c.Members[0].Details.Version = "3.6.11"
		v.Defects = true
	},
	"rolling": func(_ *joiner.Cluster, v *StatusPage) {
		v.Extras.Rollout = &rollout.Progress{
			Order:   rollout.Order{Title: "upgrade --to=3.7", By: "10.0.0.2", Task: rollout.Task{Verb: rollout.Upgrade, Version: "3.7"}},
			Reports: map[joiner.ID]rollout.Report{1: {State: rollout.Ready}, 2: {State: rollout.Done}},
		}
	},
}

// The scenes with a finding are in package status.
func TestStatusScreen(t *testing.T) {
	policy, s := replaced()
	pages := map[string]screen.Drawer{
		"watch": Frame{Policy: policy, Status: s, Now: noon},
		"mixed": StatusPage{Status: statusOf(nil), Now: noon},
		"alone": StatusPage{Status: statusOf(withoutQuorum), Now: noon},
	}
	for name, change := range statusScenes {
		c, page := threeHosts(), StatusPage{Now: noon}
		change(&c, &page)
		page.Status, _ = joiner.StatusOf(joiner.Policy{}, joiner.Observation{
			Disk: joiner.Disk{State: joiner.DiskData, ClusterID: c.ID, MemberID: 1}, Clusters: []joiner.Cluster{c},
		})
		pages[name] = page
	}
	screentest.Run(t, "testdata/status-screen", pages)
}

func withoutQuorum(c *joiner.Cluster, o *joiner.Observation) {
	o.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: c.ID, MemberID: 2}
	o.Views = []joiner.View{{From: "http://10.0.0.1:2379", ClusterID: c.ID, Members: c.Members[:2]}}
	c.ID = 0
}
