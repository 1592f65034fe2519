package recovery

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestOtherHostsWithoutSystemd prepares two initial members of a token for a restore. They could be a quorum, but wait.
func TestOtherHostsWithoutSystemd(t *testing.T) {
	s := newDisaster(t)
	s.saves()
	first, others := s.hosts[0], s.hosts[1:]

	s.WantExit(s.Repair(others[0], "--for-restore", "--yes"), 78, "repair-running")
	for _, h := range s.hosts {
		h.Kill()
	}

	for _, h := range others {
		s.WantFilesKept(h, func() { s.WantExit(s.Repair(h, "--for-restore"), 78, "repair-unasked") })
		for range 2 {
			s.WantExit(s.Repair(h, "--for-restore", "--yes"), 0, "repair-done")
		}
		if archives := s.Archives(h); len(archives) != 1 {
			t.Errorf("the archives are %q, want one", archives)
		}
	}
	s.WantWait(s.Start(others[0]), "founder-lost-disk")

	s.losesAll()
	s.Boot(scenario.ResumeReasons, first)
	s.Lab.WaitHealthy(1, first)

	h, id := others[0], fmt.Sprintf("%x", first.ClusterID())
	history := "--history-dir=" + t.TempDir()
	if r := s.Repair(h, history, "--join=1234="+first.PeerURL()); r.Code != 78 || !strings.Contains(r.Stderr, id) {
		t.Errorf("with a wrong ID: %s", r)
	}
	if r := s.Repair(h, history, "--join="+id+"="+others[1].PeerURL(), "--timeout=1s", "--dead-after=500ms"); r.Code != 75 {
		t.Errorf("with a wrong URL: %s", r)
	}
	s.WantWait(s.Start(h, history), "cluster-foreign")

	s.WantExit(s.Repair(h, history, "--join="+id+"="+first.PeerURL(), "--cluster-size=3"), 0, "repair-done")
	s.Boot("join-listed", h, history)
	s.Lab.WaitFor("the WAL, which has the cluster's ID", func(context.Context) error {
		_, err := os.Stat(filepath.Join(h.DataDir, "member/wal"))
		return err
	})
	s.WantExit(s.Repair(h, history, "--for-restore", "--yes", "--keep="+id), 0, "repair-done")
	if archives := s.Archives(h); len(archives) != 1 {
		t.Errorf("after the join, the archives are %q, want one", archives)
	}
}
