package render

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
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

var statusScenes = map[string]func(*joiner.Cluster, *StatusScreen){
	"healthy": func(_ *joiner.Cluster, v *StatusScreen) {
		v.Extras.Backup = snapcatalog.Backup{Kind: snapcatalog.ToBucket, Place: "s3://backups", Newest: noon.Add(-time.Minute)}
		v.Extras.Backup.Window.From = noon.Add(-day)
		v.Extras.Backup.Window.Until = noon
	},
	"etcd-3.3": func(c *joiner.Cluster, _ *StatusScreen) {
		c.Version = joiner.Version{Major: 3, Minor: 3}
		for i := range c.Members {
			c.Members[i].Version, c.Members[i].Details.Version = c.Version, "3.3.25"
		}
	},
	"member-down": func(c *joiner.Cluster, _ *StatusScreen) {
		c.Members[0].Health = joiner.Health{Refused: true, Stalled: second, Match: 90}
		c.Members[0].Details = joiner.Details{}
	},
	"host-down": func(c *joiner.Cluster, _ *StatusScreen) {
		c.Members[0].Health = joiner.Health{Stalled: second, Match: 90}
	},
	"host-dead": func(c *joiner.Cluster, v *StatusScreen) {
		c.Members[0].Health = joiner.Health{Stalled: second, Recorded: 85 * second, Match: 90}
		v.Extras.Host = HostSetup{Unit: "etcd.service", Size: 3, SecretFile: "/etc/elastic-etcd/secret"}
	},
	"cut-off": func(c *joiner.Cluster, _ *StatusScreen) {
		c.Members[0].Health = joiner.Health{Reached: c.Members[0].ClientURLs[0], Stalled: second, Match: 90}
		c.Members[1].Connections = map[joiner.ID]bool{2: true}
	},
	"full-disk": func(c *joiner.Cluster, v *StatusScreen) {
		stopOwnEtcd(c)
		v.Extras.Host = HostSetup{Unit: "etcd.service", FullDisk: "/var/lib/etcd"}
	},
	"damaged": func(c *joiner.Cluster, v *StatusScreen) {
		stopOwnEtcd(c)
		v.Extras.Host.Unit = "etcd.service"
	},
	"mistake": func(c *joiner.Cluster, v *StatusScreen) {
		stopOwnEtcd(c)
		v.Extras.Host.Unit = "etcd.service"
		v.Extras.Faults.Mistakes = []Mistake{{"/etc/a.conf:8", advice.Text(`ETCD_A is "8GB": write 8000000000`)}}
	},
	"unmounted": func(c *joiner.Cluster, v *StatusScreen) {
		stopOwnEtcd(c)
		v.Extras.Host.Unit = "etcd.service"
	},
	"expired": func(c *joiner.Cluster, v *StatusScreen) {
		c.Members[0].Health.Reached, c.Members[0].Health.Unclear = "", "x509: certificate has expired"
		v.Extras.Faults = Faults{Expired: []joiner.ID{c.Members[0].ID}, HasSecret: true}
	},
	"bucket-fails-on-one": func(_ *joiner.Cluster, v *StatusScreen) {
		v.Extras.Backup = snapcatalog.Backup{Kind: snapcatalog.ToBucket, Place: "b", Newest: noon.Add(-time.Hour)}
		v.Extras.Faults.BucketErrors = map[joiner.ID]string{
			2: "list the bucket b: dial tcp 10.0.0.9:443: connect: connection refused",
		}
	},
	"machine-ids": func(c *joiner.Cluster, _ *StatusScreen) {
		for i, m := range c.Members {
			c.Members[i].Name = strings.Repeat("a"+m.ID.String(), 16)
		}
		c.Members[0].Health = joiner.Health{Stalled: second, Match: 90}
	},
	"no-quorum": func(c *joiner.Cluster, _ *StatusScreen) {
		c.Leader = 0
		c.Members[0].Health = joiner.Health{Refused: true}
		c.Members[2].Health = joiner.Health{}
	},
	"alarm":        func(c *joiner.Cluster, _ *StatusScreen) { c.Members[0].Alarms = []string{joiner.AlarmNoSpace} },
	"learner":      func(c *joiner.Cluster, _ *StatusScreen) { c.Members[0].Learner = true },
	"hostile-name": func(c *joiner.Cluster, _ *StatusScreen) { *c = statusCluster() },
	"neglected": func(c *joiner.Cluster, v *StatusScreen) {
		c.Members[0].Details.CertificateEnds = noon
		v.Extras.Backup = snapcatalog.Backup{Kind: snapcatalog.ToBucket, Place: "s3://backups", Newest: noon.Add(-9 * day), FrequentOff: true}
	},
	"defects": func(c *joiner.Cluster, v *StatusScreen) {
		c.Members[0].Details.Version = "3.6.11"
		v.Defects = true
	},
	"rolling": func(_ *joiner.Cluster, v *StatusScreen) {
		v.Extras.Rollout = &rollout.Progress{
			Order:   rollout.Order{Title: "upgrade --to=3.7", By: "10.0.0.2", Task: rollout.Task{Verb: rollout.Upgrade, Version: "3.7"}},
			Reports: map[joiner.ID]rollout.Report{1: {State: rollout.Ready}, 2: {State: rollout.Done}},
		}
	},
	"election": func(_ *joiner.Cluster, v *StatusScreen) {
		v.Extras.Elections = []patroni.Election{{
			Cluster: patroni.Cluster{Dir: "/service/pg", Scope: "pg"}, State: patroni.Settling, Reason: "the positions are still changing",
			Nodes: []patroni.Contender{{Name: "pg1", State: "running", Timeline: 2, Position: 1 << 26}, {Name: "pg2", State: "missing"}},
		}}
	},
}

func stopOwnEtcd(c *joiner.Cluster) {
	c.Leader = 2
	c.Members[1].Health = joiner.Health{Refused: true, Stalled: second, Match: 90}
	c.Members[1].Details = joiner.Details{}
}

func TestStatusScreen(t *testing.T) {
	datadriven.RunTest(t, "testdata/status-screen", func(_ *testing.T, d *datadriven.TestData) string {
		terminal := screen.Terminal{Width: 80}
		if d.Cmd == "watch" {
			policy, s := replaced()
			return terminal.Render(Frame{Policy: policy, Status: s, Now: noon})
		}

		c, v := threeHosts(), StatusScreen{Now: noon}
		statusScenes[d.Cmd](&c, &v)

		o := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskData, ClusterID: c.ID, MemberID: 1}}
		var policy joiner.Policy
		if d.Cmd == "damaged" {
			o.Disk.State, policy = joiner.DiskDamaged, joiner.Policy{Announces: true, PeerURLs: c.Members[1].PeerURLs}
		}
		if d.Cmd == "unmounted" {
			o.Disk = joiner.Disk{Unmounted: &joiner.Unmounted{Dir: "/data/etcd", Point: "/data", HasUnit: true}}
			policy = joiner.Policy{Announces: true, PeerURLs: c.Members[1].PeerURLs}
		}
		if c.Leader == 0 {
			o.Views = []joiner.View{{From: c.From, ClusterID: c.ID, Members: c.Members}}
		} else {
			o.Clusters = []joiner.Cluster{c}
		}

		v.Status, _ = joiner.StatusOf(policy, o)
		why, _ := joiner.WhyNoStatus(joiner.Policy{}, o, v.Status)
		v.Outage = why.Form()
		return terminal.Render(v)
	})
}
