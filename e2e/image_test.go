package e2e

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
)

// TestGroupUpgradesByImage takes a group of one host from etcd 3.5 to 3.7 by replacing that host. The
// member with 3.6 gets the log of 3.5, on which 3.7 would crash, so its maintain must force a raft snapshot.
func TestGroupUpgradesByImage(t *testing.T) {
	s := newSite(t, 1)
	member := s.lab.Host("3.5")
	s.foundWith([]string{"--group"}, member)
	s.waitVersion(member, "3.5")
	waits := func(h *cluster.Host, because string) {
		t.Helper()
		s.unchanged(member, func() {
			if r := s.wantWait(s.start(h, "--group"), "version-skew"); !strings.Contains(r.Stderr, because) {
				s.Fatalf("want %q; got %s", because, r)
			}
		})
	}
	publish := map[string]func(){
		"3.6": func() { s.wantPromoted(s.promote(member, "--group")) }, // as after each start
		"3.7": func() {
			if r := s.command("maintain", member, "--group", "--defrag=no", "--hashes=no").Wait(); r.Code != 0 || !strings.Contains(r.Stdout, "raft snapshot") {
				s.Fatalf("maintain has forced no raft snapshot: %s", r)
			}
		},
	}
	waits(s.lab.Host("3.7"), "cannot skip a minor version")
	for _, minor := range []string{"3.6", "3.7"} {
		fresh := s.lab.Host(minor)
		waits(fresh, "has not published")
		publish[minor]()
		s.boot("join-listed", fresh, "--group")
		s.wantPromoted(s.promote(fresh, "--group"))
		s.wantEnd(s.leave(member, "--group"), 0, "leave-done")
		member.Kill()
		member = fresh
		s.waitVersion(member, minor)
	}
	waits(s.lab.Host("3.6"), "cannot undo the upgrade")
	s.wantQuorum(member)
}
