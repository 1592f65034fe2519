package patroni

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestRestoreOfPatronisKeys restores one snapshot twice, on a host whose data is newer.
func TestRestoreOfPatronisKeys(t *testing.T) {
	s := &site{Scenario: scenario.New(t, 1)}
	util, err := etcds.Etcdutl()
	s.must(err)
	s.hosts = s.Lab.Hosts(1, etcds.Since("3.6")[0])
	h, dir := s.hosts[0], t.TempDir()
	s.Bootstrap(h)
	const node = `{"conn_url":"postgres://db","role":"replica","api_url":"http://127.0.0.1:8008","version":"4.0.7","state":"running","timeline":1,"xlog_location":50331648}`
	put := func(name, value string) {
		_, err := h.Client().Put(t.Context(), "/service/pg/"+name, value)
		s.must(err)
	}

	restore := func(flags ...string) string {
		h.Stop()
		r := s.Command("restore", h, append(flags, "--yes", "--etcdutl="+util, dir)...).Wait()
		s.WantExit(r, 0, "restore-done")
		s.Boot(scenario.ResumeReasons, h)
		s.Lab.WaitHealthy(1, h)
		return r.Stderr
	}

	wantAll := func(text string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(text, part) {
				t.Errorf("%q is missing from:\n%s", part, text)
			}
		}
	}

	put("config", `{"ttl":30}`)
	put("members/db1", node)
	put("leader", "db1")
	if r := s.Lab.Elastic(s.SnapshotArgs(h, dir)...); r.Code != 0 {
		t.Fatalf("save: %s", r)
	}

	put("config", `{"ttl":60}`)
	put("members/db2", node)

	wantAll(restore("--as-is"), "may promote a stale node")
	if leader, status := s.value(t.Context(), "/service/pg/leader"), s.value(t.Context(), "/service/pg/status"); leader != "db1" || status != "" {
		t.Errorf("with --as-is, the leader is %q and the status %q", leader, status)
	}

	wantAll(restore(), "delete /service/pg/leader", "newer values: ttl", "restart vip-manager") // the newer data is an archive by now
	put("members/db1", node)
	wantAll(s.Command("status", h).Wait().Stdout, "db1   running  1         0/3000000", "db2   missing", "\n  patronictl -c FILE failover --force --candidate db1 pg\n")
}
