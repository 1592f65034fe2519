package move

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdMoveAdoptedTwice moves from an adopted etcd 3.3 to a new cluster on the same hosts, and goes back. It does
// that twice, because what the first attempt leaves behind must hinder neither step of the second.
func TestSystemdMoveAdoptedTwice(t *testing.T) {
	etcd33 := installed(t, "etcd33", "etcd")
	s := newSite(t, "3.7")
	first := s.hosts[0]
	s.startEtcd33(etcd33)
	s.Shell(first, "etcdctl --command-timeout=30s put city Heidelberg", "0")
	for _, m := range s.hosts {
		s.Shell(m, "elastic-etcd adopt", "0")
	}

	for range 2 {
		s.followOnAll("On each old etcd host, stop etcd")
		s.followOnAll("If you have adopted the old cluster")
		s.Shell(first, "systemctl is-active elastic-etcd-maintain.timer elastic-etcd-snapshot.timer", "3")
		s.followOnAll("Once the old etcd is stopped on all hosts")
		s.WantVoters(s.hosts...)

		s.followOnAll("On each host of the new cluster, stop etcd")
		for _, m := range s.hosts {
			m.Shell(`for path in /etc/elastic-etcd /var/lib/elastic-etcd /var/backups/etcd; do
				test ! -e $path.old || mv -T $path.old $path; done`)
		}
		s.followOnAll("give all files that you have renamed their old names")
		for _, m := range s.hosts {
			systemd.WaitActive(m)
			s.WantEtcdProgram(m, "/usr/bin/etcd")
			m.Run("systemctl", "enable", "--now", "elastic-etcd-maintain.timer", "elastic-etcd-snapshot.timer")
		}
		s.Shell(first, "etcdctl --command-timeout=30s get city", "0", "Heidelberg")
	}
}
