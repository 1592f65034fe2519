package maintenance

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestGroupUpgradesByImage takes a group of one host from etcd 3.5 to 3.7 by replacing that host. The member with 3.6
// receives log entries that 3.5 wrote and that would crash 3.7, so its maintain must force a raft snapshot.
func TestGroupUpgradesByImage(t *testing.T) {
	s := scenario.New(t, 1)
	member := s.Lab.Host("3.5")
	s.BootstrapWith([]string{"--group"}, member)
	s.WaitVersion(member, "3.5")
	waits := func(h *cluster.Host, because string) {
		t.Helper()
		s.WantSameMembers(member, func() {
			if r := s.WantWait(s.Start(h, "--group"), "version-skew"); !strings.Contains(r.Stderr, because) {
				s.Fatalf("want %q; got %s", because, r)
			}
		})
	}

	publish := map[string]func(){
		"3.6": func() { s.WantPromoted(s.Promote(member, "--group")) }, // as after each start
		"3.7": func() {
			if r := s.Command("maintain", member, "--group", "--defrag=no", "--hashes=no").Wait(); r.Code != 0 || !strings.Contains(r.Stdout, "raft snapshot") {
				s.Fatalf("maintain has forced no raft snapshot: %s", r)
			}
		},
	}

	waits(s.Lab.Host("3.7"), "cannot skip a minor version")
	for _, minor := range []string{"3.6", "3.7"} {
		fresh := s.Lab.Host(minor)
		waits(fresh, "has not published")
		publish[minor]()
		s.Boot("join-listed", fresh, "--group")
		s.WantPromoted(s.Promote(fresh, "--group"))
		s.WantExit(s.Leave(member, "--group"), 0, "leave-done")
		member.Kill()
		member = fresh
		s.WaitVersion(member, minor)
	}

	waits(s.Lab.Host("3.6"), "cannot undo the upgrade")
	s.WantQuorum(member)
}
