package maintain

import (
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestOrphanedLock(t *testing.T) {
	const killed, living = 100, 200
	for name, c := range map[string]struct {
		change func(*joiner.Status)
		want   bool
	}{
		"its process was killed":  {func(*joiner.Status) {}, true},
		"its process lives":       {func(s *joiner.Status) { s.Cluster.RestartLock.PID = living }, false},
		"of the command hold":     {func(s *joiner.Status) { s.Cluster.RestartLock.PID = 0 }, false},
		"a forged process":        {func(s *joiner.Status) { s.Cluster.RestartLock.PID = -killed }, false},
		"of another host":         {func(s *joiner.Status) { s.Cluster.RestartLock.Member = 2 }, false},
		"this host is no member":  {func(s *joiner.Status) { s.Self, s.Cluster.RestartLock.Member = 0, 0 }, false},
		"the cluster has no lock": {func(s *joiner.Status) { s.Cluster.RestartLock = nil }, false},
	} {
		s := joiner.Status{Quorum: true, Self: 1, Cluster: joiner.Cluster{RestartLock: &joiner.Lock{Member: 1, PID: killed, Revision: 7}}}
		c.change(&s)
		lock, got := orphanedLock(s, func(pid int) bool { return pid == living })
		if got != c.want {
			t.Errorf("%s: orphaned is %v", name, got)
		}
		if got && (!lock.Record || lock.Revision != 7) {
			t.Errorf("%s: it would release %+v", name, lock)
		}
	}

	if !processExists(os.Getpid()) || processExists(1<<30) {
		t.Error("processExists is wrong about this process, or about one above the kernel's limit")
	}
}

func TestLockStaysWhileSystemdRestartsEtcd(t *testing.T) {
	for unit, want := range map[generator.State]bool{
		{Active: "active"}:               true,
		{Active: "active", Queued: true}: false,
		{Active: "deactivating"}:         false,
	} {
		if got := keepsRunning(unit); got != want {
			t.Errorf("%+v: got %v", unit, got)
		}
	}
}
