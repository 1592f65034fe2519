package patroni

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestPrimaryStaysInQuickRestore restores etcd while an old Patroni retries the renewal of its lease. If the restored member
// got that request, it would reject the login, and the primary would demote itself despite failsafe_mode.
func TestPrimaryStaysInQuickRestore(t *testing.T) {
	scenario.NeedPatroni(t)
	s := scenario.New(t, 1)
	h := s.Lab.Host(etcds.Newest())
	s.Bootstrap(h)
	h.EnableAuth()
	patroni := s.Lab.StartPatroniWith(cluster.OldPatroni3, func(string) string {
		return fmt.Sprintf(`etcd3: {hosts: "%s:2379", use_proxies: true, username: %q, password: %q}`, h.Addr, cluster.Root.Name, cluster.Root.Password)
	})

	awaitLog := func(text string, times int) {
		t.Helper()
		offset := len(patroni.Log())
		s.Lab.WaitFor("Patroni to log "+text, func(context.Context) error {
			if n := strings.Count(patroni.Log()[offset:], text); n < times {
				return fmt.Errorf("it has done so %d times", n)
			}
			return nil
		})
	}

	const leads = "the leader with the lock"
	awaitLog(leads, 1)

	dir := t.TempDir()
	root := scenario.LoginFlags(t, cluster.Root)
	if r := s.Lab.Elastic(s.SnapshotArgs(h, dir, root...)...); r.Code != 0 {
		t.Fatalf("save: %s", r)
	}

	h.Put("/service/test/config", `{"failsafe_mode":true,"ttl":60,"loop_wait":2,"retry_timeout":20}`)
	awaitLog(leads, 4) // it has applied the settings, and written and read the key failsafe

	h.Stop() // etcd closes its port at once, but its watches only seconds later, so Patroni begins another round
	s.WantExit(s.Command("restore", h, append(root, "--yes", dir)...).Wait(), 0, "restore-done")
	s.Boot(scenario.ResumeReasons, h, root...)
	awaitLog(leads, 2)

	if strings.Contains(patroni.Log(), "Demoting self") {
		t.Errorf("the primary was demoted:\n%s", patroni.Log())
	}
}
