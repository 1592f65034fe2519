//go:build long

package readme

import (
	"strings"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestOperationsUpgrade upgrades Debian's 3.5.16 to 3.7. On the way it runs into a missing package, a setting that etcd
// has dropped, and an etcd that fails to start. The last step uses --this-host on all hosts at once.
func TestOperationsUpgrade(t *testing.T) {
	s := &systemd.ReadmeFleet{Fleet: systemd.NewDebianFleet(t)}
	hosts := bootstrap(s)
	first, second, third := hosts[0], hosts[1], hosts[2]
	first.WaitFor("the members to agree on a version", "etcd.service", func() error {
		_, err := first.Try("sh", "-c", `elastic-etcd status -o json | grep '^  "version": "3.5"'`)
		return err
	})

	snapshotPastBootstrap(s, second)
	for _, m := range hosts {
		s.AddEtcdPackages(m, "3.5", "3.7")
	}

	s.AddEtcdPackages(first, "3.6")
	s.AddEtcdPackages(second, "3.6")
	s.Shell(first, `eval "$(elastic-etcd client env)"; etcdctl put city Heidelberg`, "0")
	release := func(minor string) string {
		full, err := etcds.Full(minor)
		if err != nil {
			t.Fatal(err)
		}
		return full
	}

	wantAll := func(program string) {
		for _, m := range hosts {
			s.WantEtcdProgram(m, program)
		}
	}

	s.Shell(first, "elastic-etcd upgrade --to 3.7 --dry-run", "0", "etcd 3.5.16 -> "+release("3.5")+" -> "+release("3.6")+" -> "+release("3.7"), "Would save a snapshot")
	s.Shell(first, "elastic-etcd upgrade --to 3.7", "78", third.Addr, "not installed: elastic-etcd-etcd-3.6")
	s.AddEtcdPackages(third, "3.6")
	second.Shell("echo ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true >>/etc/default/etcd")
	s.Shell(first, "elastic-etcd upgrade --to 3.7", "78", second.Addr, "/etc/default/etcd: ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK would be ignored by etcd 3.7: upgrade to 3.6 first")
	wantAll("/usr/bin/etcd")

	// The new etcd fails on one host, before it opens the data. None of the checks before the upgrade detects
	// NoExecPaths=.
	third.Shell("mkdir -p /etc/systemd/system/etcd.service.d; printf '[Service]\nNoExecPaths=" + systemd.PackagesDir + "/3.6\n' >/etc/systemd/system/etcd.service.d/broken.conf")
	s.Shell(first, "elastic-etcd upgrade --to 3.6", "78", third.Addr, "Saved a snapshot in /var/backups/etcd", "etcd runs again as it did before")
	s.WantEtcdProgram(third, systemd.PackagesDir+"/3.5/etcd")
	third.Shell("rm /etc/systemd/system/etcd.service.d/broken.conf")
	s.Shell(second, "elastic-etcd upgrade --to 3.6", "0", "Upgraded to etcd "+release("3.6"))
	wantAll(systemd.PackagesDir + "/3.6/etcd")
	s.Shell(first, "elastic-etcd upgrade --to 3.6", "0", "Nothing to do")
	s.Shell(first, "elastic-etcd upgrade --to 3.5", "78", "newer than 3.5")

	s.Shell(second, "elastic-etcd upgrade-check --to 3.7", "78", "replace it with ETCD_FEATURE_GATES=InitialCorruptCheck=true")
	second.Shell("sed -i 's/^ETCD_EXPERIMENTAL_INITIAL.*/ETCD_FEATURE_GATES=InitialCorruptCheck=true/' /etc/default/etcd")
	s.Shell(second, "elastic-etcd upgrade-check --to 3.7", "0", "may be replaced by "+release("3.7"))
	s.Shell(second, "elastic-etcd upgrade-check --to 3.7.3", "78", "entries of etcd 3.5", "elastic-etcd upgrade --to=3.7")
	upgradeEachAtOnce(s, hosts, "3.7")
	wantAll(systemd.PackagesDir + "/3.7/etcd")
	s.Shell(first, "elastic-etcd upgrade --this-host --to 3.7 -o json", "0", `"changed": false`)
	s.Shell(first, `eval "$(elastic-etcd client env)"; etcdctl get city`, "0", "Heidelberg")
	s.WantVoters(hosts...)
}

// snapshotPastBootstrap makes a member save a raft snapshot, so that later starts do not replay the bootstrap.
//
// If a cluster elects its first leader before all members run, its log sets the cluster version to 3.0. When etcd 3.6
// replays that entry, it assumes a downgrade and saves a raft snapshot. That snapshot can cover all entries of etcd 3.5,
// and upgrade-check would then have no reason to refuse 3.7.
func snapshotPastBootstrap(s *systemd.ReadmeFleet, m *machine.Machine) {
	s.Shell(m, "echo ETCD_SNAPSHOT_COUNT=1 >>/etc/default/etcd && elastic-etcd restart", "0")
	s.Shell(m, "sed -i /^ETCD_SNAPSHOT_COUNT=1$/d /etc/default/etcd && elastic-etcd restart", "0")
}

func upgradeEachAtOnce(s *systemd.ReadmeFleet, hosts []*machine.Machine, minor string) {
	var all sync.WaitGroup
	for _, m := range hosts {
		all.Go(func() {
			out, err := m.Try("sh", "-c", "elastic-etcd upgrade --this-host --to "+minor+" 2>&1")
			if s.Logf("%s:\n%s", m.Name, out); err != nil || !strings.Contains(out, "Upgraded to etcd "+minor) {
				s.Errorf("%s: %v", m.Name, err)
			}
		})
	}
	all.Wait()
}
