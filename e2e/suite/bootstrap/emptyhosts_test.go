package bootstrap

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// endlessWatch makes the watch outlast the test, so that only proofs lead to a bootstrap.
var endlessWatch = []string{"--new", "--dead-after=1h", "--timeout=2h"}

// listedHosts are three hosts with one list and one secret.
type listedHosts struct {
	*scenario.SecretGroup
	hosts []*cluster.Host
}

func newListedHosts(t *testing.T) listedHosts {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	return listedHosts{scenario.NewSecretGroup(s, hosts), hosts}
}

// start logs every decision, even a repeated one.
func (l listedHosts) start(h *cluster.Host, more ...string) *cluster.Running {
	l.Helper()
	return l.StartElastic(h, slices.Concat([]string{"-o=flags", "-v=9"}, endlessWatch, more)...)
}

// startTwo starts the first two hosts, and waits until they lack only the proof of the third.
func (l listedHosts) startTwo() []*cluster.Running {
	l.Helper()
	runs := []*cluster.Running{l.start(l.hosts[0]), l.start(l.hosts[1])}
	for _, run := range runs {
		l.awaitWatch(run)
	}
	return runs
}

func (l listedHosts) awaitWatch(run *cluster.Running) {
	l.Helper()
	l.awaitMore(run, fmt.Sprintf("(missing: %q)", l.hosts[2].Addr))
}

// awaitMore waits for two more decisions with a text. The second rests on an observation that began after the call.
func (l listedHosts) awaitMore(run *cluster.Running, text string) {
	l.Helper()
	want := strings.Count(run.Log(), text) + 2
	l.Lab.WaitFor("two more decisions", func(context.Context) error {
		if strings.Count(run.Log(), text) < want {
			return fmt.Errorf("want %q %d times in:\n%s", text, want, run.Log())
		}
		return nil
	})
}

// TestEmptyHostsBootstrapAtOnce: two hosts wait while the third is missing, is set up wrongly or only plans.
func TestEmptyHostsBootstrapAtOnce(t *testing.T) {
	l := newListedHosts(t)
	last := l.hosts[2]

	plan := l.StartElastic(last, append([]string{"plan", "-v=9"}, endlessWatch...)...)
	l.awaitMore(plan, "reason=founder-watch")
	if conn, err := l.Lab.Dial(t.Context(), net.JoinHostPort(last.Addr, "2380")); err == nil {
		conn.Close()
		t.Error("plan has opened the peer port")
	}

	runs := l.startTwo()
	if r := plan.Wait(); r.Code != 0 {
		t.Errorf("want plan to predict the bootstrap: %s", r)
	}

	otherSecret := scenario.NewSecretGroup(l.Scenario, l.hosts)
	otherList := *l.SecretGroup
	otherList.SharedFlags = []string{"--secret-file=" + l.SecretFile, scenario.HostsFlag(l.hosts[1:])}
	for _, mistake := range []*scenario.SecretGroup{otherSecret, &otherList} {
		wrong := listedHosts{mistake, l.hosts}.start(last, "--tls-dir="+t.TempDir())
		l.awaitMore(wrong, "reason=founder-watch")
		l.awaitWatch(runs[0])
		l.WantWait(wrong, "founder-watch")
	}

	runs = append(runs, l.start(last))
	for i, run := range runs { // no etcd runs before all have decided, so each needs the proofs
		l.Lab.WaitFor(l.hosts[i].Name+" to get all proofs", scenario.Logged(run, "have proved that they have no data"))
	}

	for i := range l.InExitOrder(runs) {
		r := runs[i].Wait()
		l.Want(r, 0, scenario.BootstrapReasons)
		l.hosts[i].Launch(scenario.AdvisedEnv(r), strings.Fields(r.Stdout)...)
	}

	l.WaitVoters(3)
}

// TestEmptyHostsWaitForData: two hosts are reinstalled with --new while the third is down. It then restores a snapshot.
func TestEmptyHostsWaitForData(t *testing.T) {
	etcdutl, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}

	l := newListedHosts(t)
	last, snapshots := l.hosts[2], t.TempDir()
	l.BootAll(scenario.BootstrapReasons, "flags", l.hosts, "--new")
	l.WaitVoters(3)
	l.Lab.WaitFor("a snapshot", func(context.Context) error {
		if r := l.StartElastic(last, "snapshot", "save", "--dir="+snapshots).Wait(); r.Code != 0 {
			return fmt.Errorf("snapshot save: %s", r)
		}
		return nil
	})

	for _, h := range l.hosts {
		h.Kill()
	}

	for _, h := range l.hosts[:2] {
		h.DataDir = filepath.Join(t.TempDir(), "data") // without the copy of the bootstrap record beside it
	}

	runs := l.startTwo()
	l.Want(l.start(last).Wait(), 0, "resume-unconfirmed")
	for _, run := range runs {
		l.awaitMore(run, "connection refused")
		l.WantWait(run, "founder-watch")
	}

	runs = l.startTwo()
	l.WantOutput(last, 0, "restore --yes --etcdutl="+etcdutl+" "+snapshots, "reason=restore-done")
	l.BootAll("resume-unconfirmed", "flags", l.hosts[2:])
	for _, run := range runs {
		l.WantWait(run, "cluster-foreign") // they join it only without --new
	}
}
