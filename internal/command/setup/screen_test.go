package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// replacing returns the join of 10.0.0.4, whose first attempt to remove a member has failed.
func replacing(host string) (j join) {
	lost := joiner.Member{ID: 3, Name: host, PeerURLs: []string{"https://" + host + ":2380"}}
	stays := joiner.Member{ID: 2, Name: "10.0.0.2"}
	policy := joiner.Policy{PeerURLs: []string{"https://10.0.0.4:2380"}}
	for _, plan := range []joiner.Plan{
		{Step: joiner.StepRemove, Member: &stays},
		{Step: joiner.StepRemove, Member: &lost},
		{Step: joiner.StepRemove, Member: &lost},
		{Step: joiner.StepAdd},
	} {
		j.add(decisionlog.Record{Policy: policy, Plans: []joiner.Plan{plan}})
	}
	return j.without([]joiner.Member{stays})
}

func TestScreens(t *testing.T) {
	done := Report{
		Unit: "etcd.service", Member: new("10.0.0.1"), PeerURLs: []string{"https://10.0.0.1:2380"}, Text: "ELASTIC_ETCD_HOSTS=10.0.0.1\n",
		Changes: []Change{{Write, "/etc/elastic-etcd/elastic-etcd.conf"}, {Archive, "/var/lib/etcd/default/archive"}, {Start, "etcd.service"}},
	}
	dryRun := done
	dryRun.DryRun = true

	screentest.Run(t, "testdata/screen.txt", map[string]screen.Drawer{
		"done":           done,
		"dry-run":        dryRun,
		"stopped":        Report{Unit: "etcd.service", Stopped: true, Warnings: advice.Texts("this host has no address yet")},
		"spare":          starting{unit: "etcd.service", isSpare: true},
		"new-cluster":    serving{isNewCluster: true, canAddClients: true},
		"signing-secret": serving{isNewCluster: true},
		"replaced":       serving{isNewCluster: true, join: replacing("10.0.0.3")},
		"reinstalled":    serving{join: replacing("10.0.0.4")},
		"joined":         serving{},
		"unreachable":    serving{isNewCluster: true, whyUnreachable: advice.Of("its peer port is closed")},
	})
}
