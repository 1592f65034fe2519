//go:build long

package readme

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestOperationsFromSetup runs the procedures of the manual's second part on the cluster that the README creates.
func TestOperationsFromSetup(t *testing.T) {
	slots.Parallel(t)
	for name, job := range map[string]func(*systemd.ReadmeFleet, []*machine.Machine){
		"spare":   handOverToSpare,
		"restore": restoreElsewhere,
	} {
		t.Run(name, func(t *testing.T) {
			s := &systemd.ReadmeFleet{Fleet: systemd.NewDebianFleet(t)}
			hosts := bootstrap(s)
			s.FollowManual(hosts[0], "README.md", "Give an application", "--out", "--prefix /service/ --out")
			s.Shell(hosts[0], `eval "$(elastic-etcd client env)"; etcdctl put /service/city Heidelberg`, "0")
			job(s, hosts)
		})
	}
}

// job runs a code block of the manual with the addresses of the test network, and with a short --dead-after for each
// setup.
func job(s *systemd.ReadmeFleet, m *machine.Machine, file, words string, pairs ...string) string {
	s.Helper()
	return s.FollowManual(m, file, words, append(pairs, "10.0.0.", "10.99.0.", " setup ", " setup --dead-after "+shortWait.String()+" ")...)
}

func handOverToSpare(s *systemd.ReadmeFleet, hosts []*machine.Machine) {
	spare := newHost(s)
	job(s, spare, "docs/members.md", "**A spare host**")
	job(s, hosts[2], "docs/reference/removal.md", "### Take the host out of the cluster")
	job(s, hosts[2], "docs/reference/removal.md", "still has the secret")
	s.Shell(hosts[2], "test -e /etc/elastic-etcd/secret", "1")
	s.WantVoters(hosts[0], hosts[1], spare)
	wantCity(s, spare)
}

// restoreElsewhere tests a snapshot, reads its keys, and then restores it on hosts with other addresses.
func restoreElsewhere(s *systemd.ReadmeFleet, old []*machine.Machine) {
	snapshot := old[0].Shell(`gzip <"$(elastic-etcd snapshot save)" | base64`)
	for _, m := range old {
		m.PowerOff()
	}

	first, second := newHost(s), newHost(s)
	systemd.PutFile(first, "/root/snapshot", snapshot)
	first.Shell("cd /root && base64 -d snapshot | gunzip >etcd.db")
	pairs := []string{"10.0.0.1", first.Addr, "10.0.0.2", second.Addr, "10.0.0.3", "10.99.0.6", page.FromBucket, "etcd.db"}

	first.Shell("systemctl stop etcd")
	s.WantContains(job(s, first, "docs/backup.md", "## Test a restore", page.FromBucket, "etcd.db"), "can be restored")
	serve := page.After(s, "docs/reference/backups.md", "To query that etcd yourself").Commands[0]
	first.Shell("systemd-run --unit=drill -p StandardOutput=file:/root/served " + strings.Replace(serve, page.FromBucket, "/root/etcd.db", 1))
	first.WaitFor("the key, from the printed command", "drill.service", func() error {
		_, err := first.Try("sh", "-c", "grep '^  etcdctl' /root/served | sh | grep -x /service/city")
		return err
	})

	first.Shell("systemctl stop drill && ! ls -d /var/tmp/elastic-etcd-drill-*")

	job(s, first, "docs/disaster.md", "### If all hosts are gone", pairs...)
	job(s, second, "docs/disaster.md", "Then set up the other hosts", pairs...)
	s.WantVoters(first, second)
	wantCity(s, second)
}
