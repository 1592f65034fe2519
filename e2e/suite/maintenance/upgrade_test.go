package maintenance

import (
	"context"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestRollingUpgrade upgrades a cluster from 3.4 to 3.7 while a client writes. It upgrades one host at a time, when
// upgrade-check allows it.
func TestRollingUpgrade(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.4")
	s.Bootstrap(hosts...)
	s.WaitVersion(hosts[0], "3.4")
	l := s.StartLoad(hosts)
	wantCheck(s, hosts[0], "3.6", 78, "version-skew")
	roll(s, "3.5", hosts[0])
	s.Lab.WaitHealthy(3, hosts...)
	wantCheck(s, hosts[0], "3.5", 0, "upgrade-done")
	if seen, _ := s.Status(hosts[1]); seen.Upgrade.To != "3.5" || len(seen.Upgrade.Done) != 1 || len(seen.Upgrade.Left) != 2 {
		s.Fatalf("the status is of another upgrade: %+v", seen.Upgrade)
	}

	roll(s, "3.5", hosts[1:]...)
	upgradeAsOnPage(s, hosts[0])
	roll(s, "3.6", hosts...)
	roll(s, "3.7", hosts...)
	l.Stop()
	l.Verify(hosts...)
	s.WaitVersion(hosts[0], "3.7")
}

// TestRollingDowngrade goes back from 3.6 to 3.5 while a client writes. An etcd that is replaced too early must not
// start, because the cluster would be stuck between the versions.
func TestRollingDowngrade(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	s.WaitVersion(hosts[0], "3.6")
	l := s.StartLoad(hosts)
	wantCheck(s, hosts[0], "3.5", 78, "version-skew")
	hosts[0].Stop()
	s.Downgrade(hosts[1], clientv3.DowngradeEnable, "3.5.0")
	wantCheck(s, hosts[1], "3.5", 75, "version-downgrade")
	hosts[0].Version = "3.5"
	s.Want(s.Elastic(hosts[0]), 78, "version-downgrade")
	hosts[0].Version = "3.6"
	s.Boot(scenario.ResumeReasons, hosts[0])
	roll(s, "3.5", hosts...)
	l.Stop()
	l.Verify(hosts...)
	s.WaitVersion(hosts[0], "3.5")
	s.WaitUpgradable(hosts[0], "3.6") // etcd has finished the downgrade
}

// roll replaces the etcd of one host after the other, with the commands of
// "Upgrade by hand" in docs/restart.md.
func roll(s *scenario.Scenario, minor string, hosts ...*cluster.Host) {
	s.Helper()
	for _, h := range hosts {
		s.WaitUpgradable(h, minor)
		s.WantExit(s.Command("hold", h).Wait(), 0, "hold-done")
		h.Stop()
		h.Version = minor
		s.Boot(scenario.ResumeReasons, h)
	}
}

// upgradeAsOnPage waits until the upgrade-check of docs/restart.md allows the upgrade, and prints the steps of that page.
func upgradeAsOnPage(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	b := page.After(s, "docs/restart.md", "### Upgrade by hand")
	b.Output = `This host can switch its etcd now
this host's etcd may be replaced by 3.6.18 now: 2 of 3 voters would remain healthy, and the quorum is 2

what to do: save a snapshot (elastic-etcd snapshot save); then download etcd 3.6.18, run
  elastic-etcd hold
install the new etcd, and run
  systemctl restart etcd
`
	args := strings.Fields(b.Commands[0])
	s.Lab.WaitFor("the output of "+b.Place, func(context.Context) error {
		return b.Compare(s.Command(args[1], h, args[2:]...).Wait().Stdout)
	})
}

func wantCheck(s *scenario.Scenario, h *cluster.Host, minor string, code int, reason string) {
	s.Helper()
	if got, r := s.UpgradeCheck(h, minor); r.Code != code || got != reason {
		s.Fatalf("want exit code %d, reason %s; got %s", code, reason, r)
	}
}
