package host

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestElectionTimeout(t *testing.T) {
	for value, want := range map[string]time.Duration{"5000": 5 * time.Second, "0": incident.DefaultTimeout, "5s": incident.DefaultTimeout} {
		if got := ElectionTimeout(etcdconf.OfEnviron([]string{"ETCD_ELECTION_TIMEOUT=" + value})); got != want {
			t.Errorf("%s: %s, want %s", value, got, want)
		}
	}
}

func TestFindLogFile(t *testing.T) {
	for outputs, want := range map[string]string{"stderr,/var/log/etcd.log": "/var/log/etcd.log", "systemd/journal": ""} {
		s := settings.Settings{Policy: joiner.Policy{Unit: "etcd.service"}}
		s.EtcdConf = etcdconf.OfEnviron([]string{"ETCD_LOG_OUTPUTS=" + outputs})
		if got := FindLogFile(s); got != want {
			t.Errorf("%s: %q, want %q", outputs, got, want)
		}
	}
}

func TestSamplesAreSharedOnlyWithTheOwnCluster(t *testing.T) {
	members := []joiner.Member{{ID: 1, Name: "n1", PeerURLs: []string{"http://192.0.2.1:2380"}, Health: joiner.Health{Following: true}}}
	for name, c := range map[string]struct {
		dataOf joiner.ID
		api    string
		shares bool
	}{
		"a member":                {9, "v3", true},
		"etcd 2.3":                {9, "v2", false},
		"data of another cluster": {8, "v3", false},
	} {
		shares := false
		h := HealthHistory{
			Settings: &settings.Settings{Policy: joiner.Policy{PeerURLs: members[0].PeerURLs}},
			Store:    func(joiner.ID) etcdapi.Store { shares = true; return nil },
		}
		h.sampleSource(joiner.Observation{
			Disk:     joiner.Disk{State: joiner.DiskData, ClusterID: c.dataOf, MemberID: 1, Members: members, Running: true},
			Clusters: []joiner.Cluster{{ID: 9, API: c.api, Named: true, Leader: 1, Members: members}},
		})
		if shares != c.shares {
			t.Errorf("%s: the samples are shared: %t", name, shares)
		}
	}
}
