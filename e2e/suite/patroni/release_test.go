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

// TestReleaseRightAfterStart runs promote with a password, which it may send only to the client URL in the member's data.
// This etcd writes that URL only to its WAL, and commits nothing else to its database before promote has decided.
func TestReleaseRightAfterStart(t *testing.T) {
	s := &site{Scenario: scenario.New(t, 1)}
	s.hosts = s.Lab.Hosts(1, "3.5.16") // it lists its members without a login
	h := s.hosts[0]
	s.Bootstrap(h)
	register := func() {
		for _, node := range []string{"a", "b"} {
			h.Put("/service/pg/members/"+node, `{"conn_url":"postgres://db","api_url":"http://db","role":"replica","state":"running","timeline":1,"xlog_location":5}`)
		}
	}

	register()
	h.Put("/service/pg/config", `{"loop_wait":1,"maximum_lag_on_failover":0}`)
	h.EnableAuth()
	util, err := etcds.Etcdutl()
	s.must(err)
	dir, root := t.TempDir(), scenario.LoginFlags(t, cluster.Root)
	if r := s.Lab.Elastic(s.SnapshotArgs(h, dir, append(root, "--endpoints="+h.ClientURL())...)...); r.Code != 0 {
		t.Fatalf("save: %s", r)
	}

	h.Kill()
	restored := s.Command("restore", h, append(root, "--yes", "--etcdutl="+util, dir)...).Wait()
	s.WantExit(restored, 0, "restore-done")
	command := s.releaseCommandIn(restored)
	h.StartWith(s.Elastic(h, root...).Stdout, "--backend-batch-interval=12s")
	s.Lab.WaitHealthy(1, h)
	promote := s.Command("promote", h, append(root, "--retry")...)
	register()
	s.Lab.WaitFor("the release", func(ctx context.Context) error {
		if !promote.Running() {
			t.Fatalf("promote has exited: %s", promote.Wait())
		}
		if status := s.value(ctx, "/service/pg/status"); !strings.Contains(status, `"optime":5}`) {
			return fmt.Errorf("status is %s", status)
		}
		return nil
	})

	if r := s.Lab.Elastic(command...); r.Code != 0 {
		t.Errorf("the printed command: %s", r)
	}
}

// releaseCommandIn returns the arguments of the command with which the output must end on a host without systemd.
func (s *site) releaseCommandIn(r cluster.Result) []string {
	s.Helper()
	_, command, found := strings.Cut(strings.TrimSpace(r.Stderr), "release its election: ")
	if !found || strings.Contains(command, "\n") {
		s.Fatalf("the output does not end with the command that releases the election: %s", r)
	}
	return strings.Fields(strings.ReplaceAll(command, "'", ""))[1:]
}
