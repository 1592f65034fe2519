package status

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	second = joiner.Duration(time.Second)
	day    = 24 * time.Hour
)

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

// scene is what the host of member 1 finds. reportOf derives Status and NoStatus from it.
type scene struct {
	risk.Facts
	cluster joiner.Cluster
}

func (s *scene) member(id joiner.ID) *joiner.Member {
	for i, m := range s.cluster.Members {
		if m.ID == id {
			return &s.cluster.Members[i]
		}
	}
	return nil
}

func (s *scene) stop(id joiner.ID) {
	s.member(id).Health, s.member(id).Details = joiner.Health{Refused: true, Stalled: second, Match: 90}, joiner.Details{}
}

func (s *scene) stopOwnEtcd() {
	s.stop(1)
	s.cluster.Leader, s.Disk.Running = 2, false
}

// backUp gives all hosts a bucket, which those with the given IDs cannot read.
func (s *scene) backUp(age time.Duration, failing ...joiner.ID) {
	works := snapcatalog.BackupReport{Kind: snapcatalog.ToBucket, Place: "s3://backups", Newest: noon.Add(-age), Scheduled: true}
	s.Backup = snapcatalog.BackupFacts{Now: noon, Direct: works, Hosts: map[joiner.ID]snapcatalog.BackupReport{1: works, 2: works, 3: works}}

	fails := works
	fails.Error = "list the bucket backups: dial tcp 10.0.0.9:443: connect: connection refused"
	for _, id := range failing {
		s.Backup.Hosts[id] = fails
	}
	s.Backup.Direct = s.Backup.Hosts[1]
}

// threeHosts is a healthy cluster whose members are not listed in the order of their names.
func threeHosts() scene {
	c := joiner.Cluster{ID: 0xc1, Named: true, From: "http://10.0.0.1:2379", API: "v3", Version: joiner.Version{Major: 3, Minor: 6}, Leader: 1, Term: 7}
	for _, id := range []joiner.ID{3, 1, 2} {
		name := fmt.Sprintf("10.0.0.%d", id)
		c.Members = append(c.Members, joiner.Member{
			ID: id, Name: name, PeerURLs: []string{"https://" + name + ":2380"}, ClientURLs: []string{"https://" + name + ":2379"}, Version: c.Version,
			Details: joiner.Details{Version: "3.6.99", DBSize: 33_000, DBQuota: 2 << 30, CertificateEnds: noon.Add(364 * day)},
			Health:  joiner.Health{Reached: "https://" + name + ":2379", Match: 100, Following: true},
		})
	}

	return scene{
		cluster: c, Now: noon, Unit: "etcd.service", Policy: joiner.Policy{Unit: "etcd.service"},
		Disk: joiner.Disk{State: joiner.DiskData, ClusterID: c.ID, MemberID: 1, Members: c.Members, Running: true},
	}
}

var scenes = map[string]func(*scene){
	"healthy":   func(s *scene) { s.backUp(time.Minute) },
	"no-backup": func(*scene) {},
	"etcd-3.3": func(s *scene) {
		s.cluster.Version = joiner.Version{Major: 3, Minor: 3}
		for i := range s.cluster.Members {
			s.cluster.Members[i].Version, s.cluster.Members[i].Details.Version = s.cluster.Version, "3.3.25"
		}
	},
	"member-down": func(s *scene) { s.stop(3) },
	"host-down":   func(s *scene) { s.member(3).Health = joiner.Health{Stalled: second, Match: 90} },
	"host-dead": func(s *scene) {
		s.member(3).Health = joiner.Health{Stalled: second, Recorded: 85 * second, Match: 90}
		s.Setup = render.HostSetup{Unit: "etcd.service", Size: 3, SecretFile: "/etc/elastic-etcd/secret"}
	},
	"cut-off": func(s *scene) {
		s.member(3).Health = joiner.Health{Reached: s.member(3).ClientURLs[0], Stalled: second, Match: 90}
		s.member(1).Connections = map[joiner.ID]bool{2: true}
	},
	"full-disk": func(s *scene) {
		s.stopOwnEtcd()
		s.Faults.FullDisk = "/var/lib/etcd"
	},
	"damaged": func(s *scene) {
		s.stopOwnEtcd()
		s.Disk.State, s.Faults.IsDamaged = joiner.DiskDamaged, true
		s.Policy.Announces, s.Policy.PeerURLs = true, s.member(1).PeerURLs
	},
	"mistake": func(s *scene) {
		s.stopOwnEtcd()
		s.Faults.Mistakes = []risk.Mistake{{Place: "/etc/a.conf:8", Text: advice.Text(`ETCD_A is "8GB": write 8000000000`)}}
	},
	"unmounted": func(s *scene) {
		s.stopOwnEtcd()
		s.Faults.Unmounted = &joiner.Unmounted{Dir: "/data/etcd", Point: "/data", HasUnit: true}
		s.Disk = joiner.Disk{Unmounted: s.Faults.Unmounted}
		s.Policy.Announces, s.Policy.PeerURLs = true, s.member(1).PeerURLs
	},
	"expired": func(s *scene) {
		m := s.member(3)
		m.Health.Reached, m.Health.Unclear = "", "x509: certificate has expired"
		s.Failures, s.HasSecret = []joiner.Failure{{URL: m.ClientURLs[0], Dated: true}}, true
	},
	"client-port-expired": func(s *scene) {
		m := s.member(3)
		m.Health.Reached = m.PeerURLs[0]
		s.Failures = []joiner.Failure{{URL: m.ClientURLs[0], Dated: true}}
	},
	"bucket-fails-on-one": func(s *scene) { s.backUp(time.Hour, 2) },
	"bucket-fails-on-all": func(s *scene) { s.backUp(time.Hour, 1, 2, 3) },
	"machine-ids": func(s *scene) {
		for i, m := range s.cluster.Members {
			s.cluster.Members[i].Name = strings.Repeat("a"+m.ID.String(), 16)
		}
		s.member(3).Health = joiner.Health{Stalled: second, Match: 90}
	},
	"no-quorum": func(s *scene) {
		s.cluster.Leader = 0
		s.member(3).Health, s.member(2).Health = joiner.Health{Refused: true}, joiner.Health{}
	},
	"alarm": func(s *scene) { s.member(3).Alarms = []string{joiner.AlarmNoSpace} },
	"full-and-down": func(s *scene) {
		s.member(2).Alarms = []string{joiner.AlarmNoSpace}
		s.stop(3)
	},
	"hostile-name": func(s *scene) {
		s.member(1).Name, s.member(1).Details = "n1", joiner.Details{Version: "3.6.11", DBSize: 25_300_000}
		s.stop(2)
		s.member(2).Name, s.member(2).Alarms, s.member(2).Health.Refused = "n2\x1b[31m\u009b", []string{joiner.AlarmNoSpace}, false
		*s.member(3) = joiner.Member{ID: 3, PeerURLs: s.member(3).PeerURLs, Learner: true}
	},
	"neglected": func(s *scene) {
		s.member(3).Details.CertificateEnds = noon
		s.backUp(9 * day)
		s.Backup.FrequentOff = true
	},
	"election": func(s *scene) {
		s.HeldElections = []patroni.Election{{
			Cluster: patroni.Cluster{Dir: "/service/pg", Scope: "pg"}, State: patroni.Settling, Reason: "the positions are still changing",
			Nodes: []patroni.Contender{{Name: "pg1", State: "running", Timeline: 2, Position: 1 << 26}, {Name: "pg2", State: "missing"}},
		}}
	},
	"two-clusters": func(s *scene) {
		other := *s.member(2)
		s.cluster.Members = []joiner.Member{*s.member(1)}
		s.Disk.Members = s.cluster.Members
		s.Seen.Sightings = []joiner.Sighting{{URL: other.PeerURLs[0], Cluster: s.cluster.ID, Members: []joiner.Member{other}}}
	},
	"unadopted": func(s *scene) { s.Unadopted = &firstaid.Host{Unit: s.Unit} },
	"unadopted-member-down": func(s *scene) {
		s.Unadopted = &firstaid.Host{Unit: s.Unit}
		s.stop(3)
	},
}

// reportOf judges a scene as package diagnosis does.
func reportOf(change func(*scene)) (r report) {
	s := threeHosts()
	change(&s)

	o, c := &s.Seen, s.cluster
	o.Disk, o.Failures = s.Disk, s.Failures
	if c.Leader == 0 {
		o.Views = []joiner.View{{From: c.From, ClusterID: c.ID, Members: c.Members}}
	} else {
		o.Clusters = []joiner.Cluster{c}
	}

	s.Status, _ = joiner.StatusOf(s.Policy, *o)
	s.NoStatus, _ = errors.AsType[*exit.Error](host.RequireQuorum(s.Policy, *o, s.Status))
	r.Facts, r.Findings = s.Facts, risk.Find(s.Facts)
	r.extras = render.StatusExtras{Backup: s.Backup.Backup(), Elections: s.HeldElections}
	r.result = r.Health()
	return r
}

func TestScreen(t *testing.T) {
	reports := map[string]screen.Drawer{}
	for name, change := range scenes {
		reports[name] = reportOf(change)
	}
	screentest.Run(t, "testdata/screen", reports)
}
