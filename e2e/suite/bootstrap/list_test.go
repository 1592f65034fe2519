package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// startTwo starts the first two of three hosts, and waits until they lack only the proof of the third.
func (l listedHosts) startTwo() []*cluster.Running {
	l.Helper()
	runs := l.startAll(l.hosts[:2]...)
	for _, run := range runs {
		l.awaitMore(run, lacksOnly(l.hosts[2]))
	}
	return runs
}

// startOnlyFirstEtcd lets all hosts decide to bootstrap, but only the first gets as far as starting its etcd.
func (l listedHosts) startOnlyFirstEtcd() {
	l.Helper()
	runs := l.startAll(l.hosts...)
	for _, run := range runs {
		l.Want(run.Wait(), 0, "found")
	}
	l.launch("found", l.hosts[:1], runs[:1])
}

// TestEmptyHostsBootstrapAtOnce: two hosts wait while the third is missing, is set up wrongly or only plans.
func TestEmptyHostsBootstrapAtOnce(t *testing.T) {
	l := newListedHosts(t, 3, "3.6", "--new").withSecret().with("--dead-after=1h", "--timeout=2h")
	last := l.hosts[2]

	plan := l.run(last, "plan -v=9")
	l.awaitMore(plan, "reason=founders-unproven")
	if conn, err := l.Lab.Dial(t.Context(), net.JoinHostPort(last.Addr, "2380")); err == nil {
		conn.Close()
		t.Error("plan has opened the peer port")
	}

	runs := l.startTwo()
	if r := plan.Wait(); r.Code != 0 {
		t.Errorf("want plan to predict the bootstrap: %s", r)
	}

	otherFile := scenario.NewSecretGroup(l.Scenario, nil).SecretFile
	otherSecret := l.start(last, "--tls-dir="+t.TempDir(), "--secret-file="+otherFile)
	l.awaitMore(otherSecret, "reason=founders-unproven")
	l.awaitMore(runs[0], "do not have the same secret")
	l.WantWait(otherSecret, "founders-unproven")

	otherList := l.start(last, scenario.HostsFlag(l.hosts[1:]))
	l.awaitMore(otherList, "reason=founders-differ")
	l.awaitMore(runs[0], "reason=founders-differ")
	l.WantWait(otherList, "founders-differ")

	runs = append(runs, l.start(last))
	for _, run := range runs { // no etcd runs before all have decided, so each needs the proofs
		l.Want(run.Wait(), 0, "found")
	}
	l.launch("found", l.hosts, runs)
	l.waitComplete()
}

// TestEmptyHostsWaitForData: two hosts are reinstalled with --new while the third is down. It then restores a snapshot.
func TestEmptyHostsWaitForData(t *testing.T) {
	etcdutl, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}

	l := newListedHosts(t, 3, "3.6", "--new").withSecret()
	last := l.hosts[2]
	l.bootstrap()
	last.Put("key", "value")
	l.saveSnapshot(last)
	last.Kill()
	l.reinstall(l.hosts[:2]...)

	runs := l.startTwo()
	l.awaitPatience(runs[0], lacksOnly(last))
	l.Want(l.start(last).Wait(), 0, "resume-unconfirmed")
	for _, run := range runs {
		l.awaitMore(run, "a host that has data")
		l.WantWait(run, "founders-unproven")
	}

	runs = l.startTwo()
	l.WantExit(l.run(last, "restore", "--yes", "--etcdutl="+etcdutl, "snapshots").Wait(), 0, "restore-done")
	l.boot("resume-unconfirmed", last)
	for i := range l.InExitOrder(runs) {
		l.launch("join-listed", l.hosts[i:i+1], runs[i:i+1])
		l.WantTexts(l.run(l.hosts[i], "promote").Wait(), 0)
	}
	l.waitComplete()
	l.WantKey(l.hosts[0], "value")
}

// TestReinstalledHostsWaitForData: one host is reinstalled and joins. Then two are, while the third is switched off.
func TestReinstalledHostsWaitForData(t *testing.T) {
	slots.Parallel(t)
	for allow, hasSecret := range map[string]bool{
		"new":                       false,
		"bootstrap-when-empty":      true,
		"initial-cluster-state=new": false,
	} {
		t.Run(allow, func(t *testing.T) {
			l := newListedHosts(t, 3, "3.6", "--"+allow)
			if hasSecret {
				l = l.withSecret()
			}
			first := l.bootstrap()

			l.reinstall(l.hosts[1])
			l.join(l.hosts[1])
			if again := l.waitComplete(); again != first {
				t.Fatalf("the reinstalled host is in cluster %x, want %x", again, first)
			}

			l.hosts[2].Kill()
			l.reinstall(l.hosts[:2]...)
			runs := l.startAll(l.hosts[:2]...)
			for _, run := range runs {
				l.awaitPatience(run, lacksOnly(l.hosts[2]))
			}

			l.boot("resume-unconfirmed", l.hosts[2])
			for _, run := range runs {
				l.WantWait(run, "no-quorum")
			}
		})
	}
}

// TestInterruptedHostsFollowTheStartedEtcd: two hosts are interrupted before their etcd starts, and decide again. Their
// records replace the proofs, so the second does not wait for the third.
func TestInterruptedHostsFollowTheStartedEtcd(t *testing.T) {
	l := newListedHosts(t, 3, "3.6", "--bootstrap-when-empty").withSecret()
	l.startOnlyFirstEtcd()

	l.boot("found", l.hosts[1])
	l.Lab.WaitLeader(l.hosts[:2]...)
	l.boot("join-listed", l.hosts[2])
	l.waitComplete()
}

// TestAbandonedBootstrapBeginsAgain: the other hosts lose their disks before their etcd starts. The first host keeps
// its data while a quorum is still possible, and then archives it.
func TestAbandonedBootstrapBeginsAgain(t *testing.T) {
	l := newListedHosts(t, 3, etcds.Some(t.Name(), etcds.Since("3.4")...)[0], "--new")
	first := l.hosts[0]
	l.startOnlyFirstEtcd()

	l.reinstall(l.hosts[1])
	second := l.start(l.hosts[1])
	l.awaitMore(second, "of which this host has no record")
	first.Kill()
	l.awaitMore(second, "reason=founders-unproven")
	l.boot("resume-unconfirmed", first)

	l.reinstall(l.hosts[2])
	third := l.start(l.hosts[2])
	l.awaitMore(third, "of which this host has no record")
	first.Kill()
	again := l.start(first)
	l.WantExit(again.Wait(), 0, "bootstrap-abandoned")
	l.launch("found", l.hosts, []*cluster.Running{again, second, third})
	l.waitComplete()

	if logs, _ := filepath.Glob(first.DataDir + "/member.unformed-*/wal/*.wal"); len(logs) != 1 {
		t.Errorf("the archive has the logs %q, want that of the abandoned bootstrap", logs)
	}
}

// TestSnapshotKeepsHostsFromBootstrapping: all hosts are reinstalled, and one keeps a snapshot. They then start afresh.
func TestSnapshotKeepsHostsFromBootstrapping(t *testing.T) {
	l := newListedHosts(t, 3, "3.6", "--bootstrap-when-empty").withSecret()
	last := l.hosts[2]
	l.bootstrap()
	l.saveSnapshot(last)
	for _, h := range l.hosts {
		l.replaceDataDir(h)
	}

	runs := l.startAll(l.hosts...)
	l.awaitMore(runs[2], "reason=founder-has-past")
	l.awaitPatience(runs[0], lacksOnly(last))
	status := l.run(last, "status").Wait()
	l.WantTexts(status, 75, "elastic-etcd restore --yes snapshots", "want an empty cluster")

	l.permitFreshStart(last, status)
	l.launch(scenario.BootstrapReasons, l.hosts, runs)
	l.waitComplete()
	if kept, _ := filepath.Glob(last.Dir() + "/snapshots/*.db*"); len(kept) == 0 {
		t.Error("the fresh start has deleted the snapshot")
	}
}

var freshStartLine = regexp.MustCompile(`(?m)elastic-etcd repair --fresh-start.*$`)

// permitFreshStart runs the line that a command has printed for that.
func (l listedHosts) permitFreshStart(h *cluster.Host, printed cluster.Result) {
	l.Helper()
	lines := freshStartLine.FindAllString(printed.Stdout+printed.Stderr, -1)
	if len(lines) == 0 {
		l.Fatalf("want the line that permits a fresh start: %s", printed)
	}
	l.WantExit(h.Shell(lines[len(lines)-1]).Wait(), 0, "repair-done")
}

// TestSingleHostBootstrapsOnce: a host that is alone in its list loses its data, in two ways. Each empty cluster needs
// a permit of its own.
func TestSingleHostBootstrapsOnce(t *testing.T) {
	l := newListedHosts(t, 1, etcds.Some(t.Name(), etcds.Since("3.4")...)[0], "--new")
	h := l.hosts[0]
	ids := []uint64{l.bootstrap()}

	for _, lost := range []string{h.DataDir, h.DataDir + "/member", h.DataDir} {
		h.Put("key", "value")
		h.Kill()
		scenario.RemoveAll(t, lost)
		l.permitFreshStart(h, l.WantWait(l.run(h, "-o=flags"), "founder-has-past"))

		id := l.bootstrap()
		if slices.Contains(ids, id) {
			t.Fatalf("the cluster ID %x repeats one of %x", id, ids)
		}
		ids = append(ids, id)
	}
}

// TestConfiguredTokensSeparateLists: a host with another token stays out. With the same token, the hosts bootstrap, and
// do so with another cluster ID after a reinstallation.
func TestConfiguredTokensSeparateLists(t *testing.T) {
	slots.Parallel(t)
	for _, variable := range []string{"ELASTIC_ETCD_INITIAL_CLUSTER_TOKEN", "ETCD_INITIAL_CLUSTER_TOKEN"} {
		t.Run(variable, func(t *testing.T) {
			l := newListedHosts(t, 2, etcds.Some(t.Name(), etcds.Since("3.4")...)[0], "--new")
			l.format = "env" // etcd rejects a flag beside the variable of the same setting
			other := l
			l.env, other.env = []string{variable + "=production"}, []string{variable + "=staging"}

			first, stranger := l.start(l.hosts[0]), other.start(l.hosts[1])
			l.awaitPatience(first, "reason=founders-differ")
			l.WantWait(stranger, "founders-differ")

			l.launch(scenario.BootstrapReasons, l.hosts, []*cluster.Running{first, l.start(l.hosts[1])})
			earlier := l.waitComplete()
			l.reinstall(l.hosts...)
			if l.bootstrap() == earlier {
				t.Errorf("both bootstraps have the cluster ID %x", earlier)
			}
		})
	}
}

// TestDoctorNamesWhatCouldBootstrapAgain: only a list that lacks a member is a risk, with a code for each flag.
func TestDoctorNamesWhatCouldBootstrapAgain(t *testing.T) {
	l := newListedHosts(t, 3, "3.6", "--bootstrap-when-empty").withSecret()
	l.bootstrap()

	const standingNew = "--bootstrap-when-empty=false --initial-cluster-state=new "
	short := scenario.HostsFlag(l.hosts[:2])
	for flags, want := range map[string]string{
		"":                  "",
		standingNew:         "",
		short:               "unlisted-member",
		standingNew + short: "standing-new",
	} {
		r := l.run(l.hosts[0], "doctor -o=json", strings.Fields(flags)...).Wait()
		for _, code := range []string{"standing-new", "unlisted-member"} {
			if got := strings.Contains(r.Stdout, `"`+code+`"`); got != (code == want) {
				t.Errorf("with %q, doctor reports %s: %t: %s", flags, code, got, r)
			}
		}
	}
}

// TestDiskOfAnEarlierBootstrapStaysOut: all hosts are reinstalled and bootstrap again, and then one gets its old disk
// back. That has a higher term and a longer log, so it would win an election. elastic-etcd refuses it, and etcd itself
// rejects it if it is started all the same.
func TestDiskOfAnEarlierBootstrapStaysOut(t *testing.T) {
	l := newListedHosts(t, 3, "3.6", "--new").withSecret()
	last, others := l.hosts[2], l.hosts[:2]
	l.bootstrap()
	l.hosts[0].Kill()
	for i := range 20 {
		l.TransferLeadership(l.hosts[1:])
		last.Put("key", fmt.Sprint("earlier", i))
	}

	oldDisk, oldFlags := last.DataDir, l.Outputs[last]
	l.reinstall(l.hosts...)
	l.bootstrap()
	last.Kill()
	others[0].Put("key", "later") // waits for a leader
	l.WantKey(others[1], "later")
	last.DataDir = oldDisk
	decision := l.start(last).Wait()

	others[1].Kill() // the old disk is the only candidate that can get two votes
	logged := len(last.Log())
	l.startEtcd(last, oldFlags)
	l.Lab.WaitFor("etcd to reject the old disk", func(context.Context) error {
		switch log := last.Log()[logged:]; {
		case strings.Contains(log, "became leader"):
			t.Fatal("the old disk has won an election")
		case strings.Contains(log, "cluster ID mismatch"):
			return nil
		}
		return errors.New("it has not logged a mismatch yet")
	})

	l.boot(scenario.ResumeReasons, others[1])
	for _, h := range others {
		l.WantKey(h, "later")
	}
	l.Want(decision, 78, "data-foreign")
}
