//go:build tour

package e2e

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/machine"
)

// TestOperationsFromSetup types the jobs of the manual's second part on the README's cluster.
func TestOperationsFromSetup(t *testing.T) {
	for name, job := range map[string]func(*readmeSite, []*machine.Machine){
		"size":    (*readmeSite).growAndShrink,
		"spare":   (*readmeSite).handOverToSpare,
		"restore": (*readmeSite).restoreElsewhere,
		"removal": (*readmeSite).removePackage,
	} {
		t.Run(name, func(t *testing.T) {
			s := &readmeSite{fleet: newDebianSite(t)}
			hosts := s.found()
			s.follow(hosts[0], "README.md", "Give an application")
			s.sh(hosts[0], `eval "$(elastic-etcd client env)"; etcdctl put /service/city Heidelberg`, "0")
			job(s, hosts)
		})
	}
}

// job types a block with the addresses of the site, and with a short wait in each setup.
func (s *readmeSite) job(m *machine.Machine, file, words string, pairs ...string) string {
	s.Helper()
	return s.follow(m, file, words, append(pairs, "10.0.0.", "10.99.0.", " setup ", " setup --dead-after "+shortWait.String()+" ")...)
}

func (s *readmeSite) growAndShrink(hosts []*machine.Machine) {
	added := []*machine.Machine{s.newHost(), s.newHost()}
	s.job(hosts[0], "docs/members.md", "## Grow a cluster")
	for _, m := range added {
		s.job(m, "docs/members.md", "Then run that line")
	}
	s.wantVoters(append(hosts, added...)...)
	s.wantIn(s.job(hosts[0], "docs/members.md", "## Shrink a cluster"), "elastic-etcd leave")
	s.job(added[0], "docs/members.md", "### Leave for good")
	added[1].PowerOff()
	s.job(hosts[0], "docs/members.md", "### Take out a dead member", "10.0.0.3", added[1].Addr)
	s.wantVoters(hosts...)
}

func (s *readmeSite) handOverToSpare(hosts []*machine.Machine) {
	spare := s.newHost()
	s.job(spare, "docs/members.md", "**A spare host**")
	s.job(hosts[2], "docs/removal.md", "### Take the host out of the cluster")
	s.job(hosts[2], "docs/removal.md", "still has the secret")
	s.sh(hosts[2], "test -e /etc/elastic-etcd/secret", "1")
	s.wantVoters(hosts[0], hosts[1], spare)
	s.wantCity(spare)
}

// restoreElsewhere tries a snapshot, and restores it on hosts with other addresses.
func (s *readmeSite) restoreElsewhere(old []*machine.Machine) {
	snapshot := old[0].Shell(`gzip <"$(elastic-etcd snapshot save)" | base64`)
	password := old[0].Run("cat", "/etc/patroni/etcd/password")
	for _, m := range old {
		m.PowerOff()
	}
	etcdutl, err := etcds.Etcdutl()
	if err != nil {
		s.Fatal(err)
	}
	first, second := s.newHost(), s.newHost()
	first.Copy(etcdutl, "/usr/bin/etcdutl")
	put(first, "/root/snapshot", snapshot)
	first.Shell("cd /root && base64 -d snapshot | gunzip >etcd.db")
	pairs := []string{"10.0.0.1", first.Addr, "10.0.0.2", second.Addr, "10.0.0.3", "10.99.0.6", "--identity etcd-backup.key download", "etcd.db"}

	trial := page.After(s, "docs/backup.md", "Try a restore from time to time").Commands
	first.Shell("systemctl stop etcd; mkdir -p /etc/patroni/etcd")
	put(first, "/etc/patroni/etcd/password", password)
	s.sh(first, trial[0][:strings.LastIndex(trial[0], " ")]+" etcd.db", "0")
	first.Shell("systemd-run --unit=trial --service-type=notify " + trial[1])
	s.wantIn(s.job(first, "docs/backup.md", "read the keys as an application"), "/service/city")
	first.Shell("systemctl stop trial")

	s.job(first, "docs/disaster.md", "### If all hosts are gone", pairs...)
	s.job(second, "docs/disaster.md", "Then set up the other hosts", pairs...)
	s.wantVoters(first, second)
	s.wantCity(second)
}

func (s *readmeSite) removePackage(hosts []*machine.Machine) {
	m := hosts[2]
	admin := m.Shell("elastic-etcd client env")
	m.Copy("../packaging/scripts/preremove.sh", "/root/preremove")
	s.sh(m, "/root/preremove remove", "1", "removal.md")
	s.job(m, "docs/removal.md", "### Keep a member from `setup`")
	s.sh(m, "/root/preremove remove", "0")
	m.Shell("rm /usr/bin/elastic-etcd /usr/lib/systemd/system-generators/elastic-etcd-generator /etc/elastic-etcd/secret")
	m.Reboot()
	waitActive(m)
	s.wantVoters(hosts...)
	s.sh(m, admin+"etcdctl get /service/city", "0", "Heidelberg")
}
