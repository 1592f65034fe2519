package tutorial

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdTutorial follows the page with its own addresses and all default timeouts. The host that it kills is
// etcd's leader. No write to PostgreSQL may fail, and the primary must neither restart nor begin a new timeline.
func TestSystemdTutorial(t *testing.T) {
	r := newReader(t)
	primary, replica, third := r.newHost(), r.newHost(), r.newHost()

	disk, packages := r.next("mkfs.ext4"), r.next("apt install ./elastic-etcd")
	r.follow(disk, primary, replica, third)
	r.follow(packages, primary, replica, third)
	r.follow(r.next("apt install postgresql"), primary, replica)
	r.installPatroni(primary)
	r.installPatroni(replica)
	r.follow(r.next("patroni --version"), primary, replica)

	r.follow(r.next("secret new"), primary)
	r.follow(r.next("--new"), primary, replica, third)
	r.await(r.next("elastic-etcd status"), primary, 0)

	r.addLogin(primary)
	r.startPatroni(primary, replica)
	before := primary.Shell(describePrimary)

	r.follow(r.next("--unit=writer"), primary)
	makeLeader(third)
	third.Vanish()
	down := r.next("elastic-etcd status")
	r.await(down, primary, 3)

	fourth := r.newHost()
	r.follow(disk, fourth)
	r.follow(packages, fourth)
	r.follow(r.next("10.0.0.4:etcd.secret"), primary)
	replace := r.next("elastic-etcd setup")
	r.WantContains(down.Output, replace.Script()+"\n") // the page says that status has printed it
	r.follow(replace, fourth)
	r.await(r.next("elastic-etcd status"), primary, 0)
	r.Shell(fourth, "findmnt --noheadings --output=SOURCE --target /var/lib/etcd/default/member", "0", "/dev/sdb")

	r.follow(r.next("sed -i"), primary, replica)
	r.Shell(replica, "elastic-etcd client check /etc/patroni/config.yml", "0", "10.0.0.4:2379")
	r.await(r.next("patronictl"), primary, 0)
	r.follow(r.next("is-active writer"), primary)

	if after := primary.Shell(describePrimary); after != before {
		t.Errorf("the primary's start time and timeline are %s, want %s", after, before)
	}
	rows := strings.TrimSpace(primary.Shell(countRows))
	systemd.RetryScript(replica, "test $("+countRows+") -ge "+rows)
	t.Logf("%s rows were written, and the longest pause was %s", rows, primary.Shell(longestPause))

	if len(r.unread) > 0 {
		t.Errorf("the test ends before %s, want it to run each block", r.unread[0].Place)
	}
}

const (
	psql = "runuser -u postgres -- env --chdir=/ psql --tuples-only --no-align --command "

	// A demotion restarts PostgreSQL, and a promotion begins a timeline.
	describePrimary = psql + "'select pg_postmaster_start_time(), left(pg_walfile_name(pg_current_wal_lsn()), 8)'"
	countRows       = psql + "'select count(*) from ticks'"
	longestPause    = psql + "'select max(pause) from (select at - lag(at) over (order by at) as pause from ticks) p'"
)

// addLogin runs client add. Its output has a block of its own, because its comments look like prompts.
func (r *reader) addLogin(m *machine.Machine) {
	r.Helper()
	command, output := r.next("client add").Script(), r.next("etcd3:")
	got := r.runOnAll(command, []*machine.Machine{m})[0]
	r.check(output.Place, page.Run{Command: command, Output: output.Text}, got)
	r.follow(r.next("scp -r"), m)
}

func (r *reader) startPatroni(primary, replica *machine.Machine) {
	r.Helper()
	r.follow(r.next("NAME=db1"), primary)
	r.follow(r.next("NAME=db2"), replica)
	r.follow(r.next("<<END"), primary, replica)
	r.follow(r.next("client check"), primary, replica)

	start := r.next("systemctl enable")
	r.follow(start, primary)
	systemd.RetryScript(primary, "patronictl -c /etc/patroni/config.yml list | grep Leader")
	r.follow(start, replica)
	r.await(r.next("patronictl"), primary, 0)
}
