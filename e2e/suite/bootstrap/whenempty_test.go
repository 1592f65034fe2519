package bootstrap

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// fixedHosts are three hosts that have the same flags for their whole life.
type fixedHosts struct{ listedHosts }

func newFixedHosts(t *testing.T) fixedHosts {
	f := fixedHosts{newListedHosts(t)}
	f.SharedFlags = append(f.SharedFlags, "--bootstrap-when-empty", "--dead-after=1s")
	f.Lab.Env = append(f.Lab.Env, "ELASTIC_ETCD_SNAPSHOT_DIR=snapshots") // in the directory of each host
	return f
}

// start logs every decision, even a repeated one.
func (f fixedHosts) start(h *cluster.Host) *cluster.Running {
	f.Helper()
	return f.StartElastic(h, "-o=flags", "-v=9")
}

// launch starts etcd on each host as soon as its run has decided.
func (f fixedHosts) launch(hosts []*cluster.Host, runs []*cluster.Running) {
	f.Helper()
	for i := range f.InExitOrder(runs) {
		r := runs[i].Wait()
		if r.Code != 0 {
			f.Fatalf("want etcd to start on %s: %s", hosts[i].Name, r)
		}
		hosts[i].Launch(scenario.AdvisedEnv(r), strings.Fields(r.Stdout)...)
	}
}

// replaceDataDir gives a host a new data directory, so the records of its former one do not apply.
func (f fixedHosts) replaceDataDir(h *cluster.Host) {
	h.Kill()
	h.DataDir = filepath.Join(f.TempDir(), "data")
}

// reinstall also deletes the snapshots, such as the one that a host saves before it removes its former member.
func (f fixedHosts) reinstall(h *cluster.Host) {
	f.Helper()
	f.replaceDataDir(h)
	if err := os.RemoveAll(filepath.Join(h.Dir(), "snapshots")); err != nil {
		f.Fatal(err)
	}
}

// awaitPatience waits until a run has decided the same so often that --dead-after has passed.
func (f fixedHosts) awaitPatience(run *cluster.Running, text string) {
	f.Helper()
	for range 3 {
		f.awaitMore(run, text)
	}
}

// TestReinstalledHostsWaitForData: one host is reinstalled and joins. Then two are, while the third is switched off.
func TestReinstalledHostsWaitForData(t *testing.T) {
	f := newFixedHosts(t)
	f.BootAll(scenario.BootstrapReasons, "flags", f.hosts)
	first := f.WaitVoters(3)

	f.reinstall(f.hosts[1])
	f.launch(f.hosts[1:2], []*cluster.Running{f.start(f.hosts[1])})
	if again := f.WaitVoters(3); again != first {
		t.Fatalf("the reinstalled host is in %s, want %s", again, first)
	}

	f.hosts[2].Kill()
	f.reinstall(f.hosts[0])
	f.reinstall(f.hosts[1])
	runs := []*cluster.Running{f.start(f.hosts[0]), f.start(f.hosts[1])}
	for _, run := range runs {
		f.awaitPatience(run, fmt.Sprintf("(missing: %q)", f.hosts[2].Addr))
	}

	f.BootAll("resume-unconfirmed", "flags", f.hosts[2:])
	for _, run := range runs {
		f.WantWait(run, "no-quorum")
	}
}

// TestEtcdOfAnInitialMemberIsAProof: two hosts are interrupted before their etcd starts, and decide again.
func TestEtcdOfAnInitialMemberIsAProof(t *testing.T) {
	f := newFixedHosts(t)
	runs := []*cluster.Running{f.start(f.hosts[0]), f.start(f.hosts[1]), f.start(f.hosts[2])}
	for _, run := range runs {
		f.Want(run.Wait(), 0, "found")
	}
	f.launch(f.hosts[:1], runs[:1])

	second := f.start(f.hosts[1])
	f.awaitPatience(second, fmt.Sprintf("(missing: %q)", f.hosts[2].Addr)) // despite its own record

	f.launch(f.hosts[1:], []*cluster.Running{second, f.start(f.hosts[2])})
	f.WaitVoters(3)
}

// TestSnapshotKeepsHostsFromBootstrapping: all hosts are reinstalled, and one keeps a snapshot. They then start afresh.
func TestSnapshotKeepsHostsFromBootstrapping(t *testing.T) {
	f := newFixedHosts(t)
	last := f.hosts[2]
	f.BootAll(scenario.BootstrapReasons, "flags", f.hosts)
	f.WaitVoters(3)
	f.Lab.WaitFor("a snapshot", func(context.Context) error {
		if r := f.StartElastic(last, "snapshot", "save").Wait(); r.Code != 0 {
			return fmt.Errorf("snapshot save: %s", r)
		}
		return nil
	})

	for _, h := range f.hosts {
		f.replaceDataDir(h)
	}

	runs := []*cluster.Running{f.start(f.hosts[0]), f.start(f.hosts[1]), f.start(last)}
	f.awaitMore(runs[2], "reason=founder-has-past")
	f.awaitPatience(runs[0], fmt.Sprintf("(missing: %q)", last.Addr))
	f.WantOutput(last, 75, "status", "elastic-etcd restore --yes snapshots", "to start with an empty cluster")

	if err := os.Rename(filepath.Join(last.Dir(), "snapshots"), filepath.Join(last.Dir(), "former")); err != nil {
		t.Fatal(err)
	}
	f.launch(f.hosts, runs)
	f.WaitVoters(3)
}

// TestDoctorNamesWhatCouldBootstrapAgain: a standing new, and a list that lacks a member.
func TestDoctorNamesWhatCouldBootstrapAgain(t *testing.T) {
	f := newFixedHosts(t)
	f.BootAll(scenario.BootstrapReasons, "flags", f.hosts)
	f.WaitVoters(3)

	for flags, want := range map[string]string{
		"": "",
		"--bootstrap-when-empty=false --initial-cluster-state=new": "standing-new",
		scenario.HostsFlag(f.hosts[:2]):                            "unlisted-member",
	} {
		r := f.StartElastic(f.hosts[0], strings.Fields("doctor -o=json "+flags)...).Wait()
		for _, code := range []string{"standing-new", "unlisted-member"} {
			if got := strings.Contains(r.Stdout, `"`+code+`"`); got != (code == want) {
				t.Errorf("with %q, doctor reports %s: %t: %s", flags, code, got, r)
			}
		}
	}
}

// TestDiskOfAnEarlierClusterIsRefused: all hosts are reinstalled and bootstrap again, and then one gets its old disk back.
func TestDiskOfAnEarlierClusterIsRefused(t *testing.T) {
	f := newFixedHosts(t)
	last := f.hosts[2]
	f.BootAll(scenario.BootstrapReasons, "flags", f.hosts)
	f.WaitVoters(3)
	f.Lab.UseSecret(f.CAs().ClientTLS(secret.Admin()))
	for i := range 100 {
		last.Put(fmt.Sprint("key", i), "earlier")
	}

	oldDisk := last.DataDir
	for _, h := range f.hosts {
		f.reinstall(h)
	}
	f.BootAll(scenario.BootstrapReasons, "flags", f.hosts)
	f.WaitVoters(3)

	last.Kill()
	f.hosts[0].Put("key", "later") // waits for a leader
	last.DataDir = oldDisk
	f.Want(f.start(last).Wait(), 78, "data-foreign")
}
