package gallery

import (
	"regexp"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

func TestGalleryDisks(t *testing.T) {
	withOwnDisks := func(s *site) {
		s.UseDisks()
		s.setUp()
	}
	showOn(t, withOwnDisks, damagedData, fullDisk, noSpace)
}

var damagedData = trouble{
	name: "damaged-data",
	cause: func(s *site) *machine.Machine {
		m := s.Hosts[0]
		s.Maintain() // without its data, status knows only the snapshots that the hosts have reported
		s.stopEtcd(m)
		systemd.PutFile(m, systemd.ConfigFile+".d/manual.conf", "ELASTIC_ETCD_STALE_DATA=refuse\n") // or it repairs itself
		m.Shell("systemctl daemon-reload; yes | head -c 65536 >/var/lib/etcd/default/member/snap/db")
		_, _ = m.Try("systemctl", "start", "etcd.service") // fails
		return m
	},
	command: status,
	varies:  backupRows,
}

// putLarge writes half a megabyte.
const putLarge = "head -c 500000 /dev/zero | tr '\\0' x | etcdctl put /app/large"

var fullDisk = trouble{
	name: "full-disk",
	cause: func(s *site) *machine.Machine {
		m := s.Hosts[0]
		m.Shell(`for size in 1G 64M 4M 256K 4K; do
			while fallocate -l $size "/var/log/large.$size.$((n += 1))" 2>/dev/null; do :; done
		done`)

		// etcd has reserved room for its log, and fails only when its database has to grow.
		s.Hosts[1].WaitFor("etcd to fail on "+m.Name, "etcd.service", func() error {
			s.Hosts[1].Shell(systemd.AsAdmin + "export ETCDCTL_ENDPOINTS=https://10.0.0.2:2379; " + putLarge)
			_, err := m.Try("sh", "-c", "! systemctl is-active etcd.service")
			return err
		})
		return m
	},
	command: status,
	varies:  backupRows,
	deeds:   []deed{{says: "Free some space", do: func(s *site) { s.Hosts[0].Shell("rm /var/log/large.*") }}},
}

// noSpace fills the database with the old revisions of one key.
var noSpace = trouble{
	name: "nospace",
	cause: func(s *site) *machine.Machine {
		m := s.Hosts[0]
		m.Run("elastic-etcd", "config", "set", "--yes", "quota-backend-bytes=20MB")
		for _, m := range s.Hosts { // or the leader's host frees the database before anyone looks
			systemd.PutFile(m, "/run/systemd/system/elastic-etcd-maintain.service.d/idle.conf", "[Service]\nExecCondition=false\n")
			m.Run("systemctl", "daemon-reload")
		}
		m.Shell(systemd.AsAdmin + "until etcdctl alarm list | grep NOSPACE; do " + putLarge + " || true; done")
		return m
	},
	command: status,
	shows:   "NOSPACE",
	varies:  regexp.MustCompile(backupRows.String() + `| (alarm NOSPACE|ok) `), // any member can raise it
}
