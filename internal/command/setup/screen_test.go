package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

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
		"joined":         serving{},
		"unreachable":    serving{isNewCluster: true, whyUnreachable: advice.Of("its peer port is closed")},
	})
}
