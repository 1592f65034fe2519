package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// TestRollingUpgrade upgrades a cluster under a client that writes from 3.4 to 3.7, one
// host at a time and as upgrade-check says.
func TestRollingUpgrade(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.4")
	s.found(hosts...)
	s.waitVersion(hosts[0], "3.4")
	l := s.startLoad(hosts)
	s.wantCheck(hosts[0], "3.6", 78, "version-skew")
	s.roll("3.5", hosts[0])
	s.lab.WaitHealthy(3, hosts...)
	s.wantCheck(hosts[0], "3.5", 0, "upgrade-done")
	if seen, _ := s.status(hosts[1]); seen.Upgrade.To != "3.5" || len(seen.Upgrade.Done) != 1 || len(seen.Upgrade.Left) != 2 {
		s.Fatalf("the status is of another upgrade: %+v", seen.Upgrade)
	}
	s.roll("3.5", hosts[1:]...)
	s.upgradeAsOnPage(hosts[0])
	s.roll("3.6", hosts...)
	s.roll("3.7", hosts...)
	l.Stop()
	l.end(hosts...)
	s.waitVersion(hosts[0], "3.7")
}

// TestRollingDowngrade goes back from 3.6 to 3.5 under a client that writes. An etcd that
// is replaced too early must not start: the cluster would stay between the versions.
func TestRollingDowngrade(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	s.waitVersion(hosts[0], "3.6")
	l := s.startLoad(hosts)
	s.wantCheck(hosts[0], "3.5", 78, "version-skew")
	hosts[0].Stop()
	s.downgrade(hosts[1], clientv3.DowngradeEnable, "3.5.0")
	s.wantCheck(hosts[1], "3.5", 75, "version-downgrade")
	hosts[0].Version = "3.5"
	s.want(s.elastic(hosts[0]), 78, "version-downgrade")
	hosts[0].Version = "3.6"
	s.boot(resume, hosts[0])
	s.roll("3.5", hosts...)
	l.Stop()
	l.end(hosts...)
	s.waitVersion(hosts[0], "3.5")
	s.waitUpgradable(hosts[0], "3.6") // etcd has ended the downgrade
}

// roll replaces the etcd of one host after the other, with the commands of
// docs/restart.md.
func (s *site) roll(minor string, hosts ...*cluster.Host) {
	s.Helper()
	for _, h := range hosts {
		s.waitUpgradable(h, minor)
		s.wantEnd(s.command("hold", h).Wait(), 0, "hold-done")
		h.Stop()
		h.Version = minor
		s.boot(resume, h)
	}
}

// upgradeAsOnPage waits until upgrade-check prints what docs/restart.md shows.
func (s *site) upgradeAsOnPage(h *cluster.Host) {
	s.Helper()
	b := page.Pasted(s, "docs/restart.md", "upgrade-check")
	args := strings.Fields(b.Commands[0])
	s.lab.WaitFor("the output of "+b.Place, func(context.Context) error {
		return b.Compare(s.command(args[1], h, args[2:]...).Wait().Stdout)
	})
}

// upgradeCheck asks whether a host may run a minor.
func (s *site) upgradeCheck(h *cluster.Host, minor string) (reason string, r cluster.Result) {
	s.Helper()
	to, err := etcds.Full(minor)
	if err != nil {
		s.Fatal(err)
	}
	r = s.command("upgrade-check", h, "-o=json", "--to="+to).Wait()
	var out struct{ Plans []struct{ Reason string } }
	if err := json.Unmarshal([]byte(r.Stdout), &out); err != nil || len(out.Plans) != 1 {
		s.Fatalf("upgrade-check: %v: %s", err, r)
	}
	return out.Plans[0].Reason, r
}

func (s *site) wantCheck(h *cluster.Host, minor string, code int, reason string) {
	s.Helper()
	if got, r := s.upgradeCheck(h, minor); r.Code != code || got != reason {
		s.Fatalf("want exit code %d, reason %s; got %s", code, reason, r)
	}
}

// waitUpgradable waits for the others, and for what etcd prepares.
func (s *site) waitUpgradable(h *cluster.Host, minor string) {
	s.Helper()
	s.lab.WaitFor("the upgrade of "+h.Name+" to "+minor, func(context.Context) error {
		reason, r := s.upgradeCheck(h, minor)
		if r.Code == 78 {
			s.Fatalf("%s may not run %s: %s", h.Name, minor, r)
		}
		if reason != "upgrade-ready" {
			return errors.New(r.String())
		}
		return nil
	})
}

// downgrade asks etcd to prepare a downgrade, or to cancel it.
func (s *site) downgrade(h *cluster.Host, action clientv3.DowngradeAction, to string) {
	s.Helper()
	s.lab.WaitFor("etcd to change the downgrade", func(ctx context.Context) error {
		_, err := h.Client().Downgrade(ctx, action, to)
		if errors.Is(err, rpctypes.ErrDowngradeInProcess) || errors.Is(err, rpctypes.ErrNoInflightDowngrade) {
			return nil // an earlier attempt succeeded without an answer
		}
		return err
	})
}
