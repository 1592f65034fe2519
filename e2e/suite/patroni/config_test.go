package patroni

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestPatroniGetsItsConfigurationBack restores keys from a time when the cluster was paused and had another primary.
func TestPatroniGetsItsConfigurationBack(t *testing.T) {
	scenario.NeedPatroni(t)
	s := &site{Scenario: scenario.New(t, 1)}
	s.hosts = s.Lab.Hosts(1, "3.5.16") // as in play
	h, dir := s.hosts[0], t.TempDir()
	s.Bootstrap(h)
	d := s.startDatabase("pg", cluster.CurrentPatroni, story{})
	d.addStandby()
	d.awaitStandby()
	d.run("patronictl -c FILE edit-config --force --quiet -p work_mem=7MB -s pause=true")
	s.WantTexts(s.Lab.Elastic(s.SnapshotArgs(h, dir)...), 0)

	d.run("patronictl -c FILE edit-config --force --quiet -p work_mem=9MB -s pause=null")
	d.awaitTrue(d.stale, "select current_setting('work_mem') = '9MB'")
	s.must(d.stale.TryStop())
	d.awaitTrue(d.newest, isPrimary+" and current_setting('work_mem') = '9MB'")
	d.awaitLog(d.newest, "the leader with the lock")
	logged := len(d.newest.Log())

	s.WantTexts(s.Command("restore", h, "--keys=/service/", "--delete", "--yes", dir).Wait(), 0,
		"update  /service/pg/config", "pause stays", "Skipped (state of Patroni)",
		"\n  /service/pg/leader\n", "\n  /service/pg/history\n", "Restored 1 key ")
	d.awaitTrue(d.newest, isPrimary+" and current_setting('work_mem') = '7MB'")
	d.awaitLog(d.newest, "the leader with the lock")
	if log := strings.ToLower(d.newest.Log()[logged:]); strings.Contains(log, "demot") || strings.Contains(log, "pause:") {
		t.Errorf("the primary was demoted or paused:\n%s", log)
	}

	s.WantTexts(s.Command("restore", h, "--keys=/service/pg/his", "--delete", "--yes", dir).Wait(), 0, "state of Patroni", "Nothing was changed")
}
