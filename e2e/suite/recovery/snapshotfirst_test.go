package recovery

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestSnapshotFirst checks that a host with a snapshot directory saves a snapshot, encrypted for its recipient, before
// it removes one of three voters. A host that cannot save the snapshot still replaces a dead member.
func TestSnapshotFirst(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	hosts[0].Put("key", "value")
	hosts[2].Kill()
	dir := filepath.Join(s.Lab.Dir(), "snapshots")
	const recipient = "age1qm2u9tvtvd8su9ct8t677d4w9s79hjdfff2pynytd9x40t7vep8shdly36"
	identity, err := filepath.Abs(repo.Path("internal/state/backup/testdata/identity.txt"))
	if err != nil {
		t.Fatal(err)
	}

	keeps := func(dir string, args ...string) cluster.Result {
		return s.Lab.ElasticRun(cluster.Command{Args: args, Env: []string{"ELASTIC_ETCD_SNAPSHOT_DIR=" + dir, "ELASTIC_ETCD_SNAPSHOT_RECIPIENT=" + recipient}})
	}

	r := keeps(dir, "evict", scenario.EndpointsFlag(hosts[:2]), "-dead-after=3s", "-timeout=90s", "--dead")
	s.WantExit(r, 0, "evict-done")
	before, after, found := strings.Cut(r.Stderr, "saved "+dir+"/etcd-")
	if !found || !strings.Contains(before, "reason=snapshot-first") || !strings.Contains(after, "reason=evict-dead") {
		t.Errorf("no snapshot before the removal: %s", r)
	}

	if r := s.Lab.Elastic("snapshot", "check", "--identity="+identity, dir); r.Code != 0 || !strings.Contains(r.Stdout, ".db.age\n") || strings.Count(r.Stdout, "\nMember ") != 3 {
		t.Errorf("check: %s", r)
	}

	fresh := s.Lab.Host("3.6")
	s.Boot("join-listed", fresh)
	s.Lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
	hosts[1].Kill()
	next := s.Lab.Host("3.6")
	r = keeps("/dev/null/none", slices.Concat(next.IdentityFlags(), s.Flags(next))...)
	s.Want(r, 0, "join-listed")
	if n := strings.Count(r.Stderr, "removing the member without a snapshot, because none could be saved: "); n != 1 {
		t.Errorf("%d warnings: %s", n, r)
	}
}
