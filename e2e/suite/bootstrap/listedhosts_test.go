package bootstrap

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// listedHosts bootstrap from a list, and have the same flags for their whole life.
type listedHosts struct {
	*scenario.Scenario
	hosts  []*cluster.Host
	flags  []string
	env    []string // of both elastic-etcd and etcd, as in a script that starts them
	format string   // "flags" or "env"
	binary string   // "" means the elastic-etcd under test
}

// newHosts marks the test as parallel, and creates hosts that have no list yet.
func newHosts(t *testing.T, size int, version string) listedHosts {
	slots.Parallel(t)
	s := &scenario.Scenario{T: t, Lab: cluster.New(t), Outputs: map[*cluster.Host]string{}}
	s.Lab.Env = []string{"ELASTIC_ETCD_SNAPSHOT_DIR=snapshots"} // in the directory of each host
	l := listedHosts{Scenario: s, hosts: s.Lab.Hosts(size, version), format: "flags"}
	return l.with("--dead-after=1s", "--timeout=90s")
}

// newListedHosts creates hosts with --hosts, and with the flag that allows the bootstrap.
func newListedHosts(t *testing.T, size int, version, allow string) listedHosts {
	l := newHosts(t, size, version)
	return l.with(scenario.HostsFlag(l.hosts), allow)
}

// with returns the same hosts with further flags, which take precedence.
func (l listedHosts) with(flags ...string) listedHosts {
	l.flags = slices.Concat(l.flags, flags)
	return l
}

// withSecret returns the same hosts with a new secret, which the test's clients use too.
func (l listedHosts) withSecret() listedHosts {
	l.Helper()
	group := scenario.NewSecretGroup(l.Scenario, l.hosts)
	l.Lab.UseSecret(group.CAs().ClientTLS(secret.Admin()))
	return l.with("--secret-file=" + group.SecretFile)
}

func secretName(hasSecret bool) string {
	if hasSecret {
		return "secret"
	}
	return "plain"
}

// run starts elastic-etcd on a host.
func (l listedHosts) run(h *cluster.Host, command string, more ...string) *cluster.Running {
	l.Helper()
	own := []string{"--address=" + h.Addr, "--data-dir=" + h.DataDir, l.VersionFlag(h)}
	args := slices.Concat(strings.Fields(command), l.flags, own, more)
	env := l.env
	if h.DNSName != "" { // all hosts share this machine's ports
		env = append(slices.Clone(env), "ETCD_LISTEN_PEER_URLS="+strings.Replace(h.PeerURL(), h.DNSName, h.Addr, 1))
	}
	return l.Lab.ElasticStart(cluster.Command{Binary: l.binary, Dir: h.Dir(), Env: env, Args: args})
}

// start starts the run that precedes etcd. It logs every decision, even a repeated one.
func (l listedHosts) start(h *cluster.Host, more ...string) *cluster.Running {
	l.Helper()
	return l.run(h, "-v=9 -o="+l.format, more...)
}

func (l listedHosts) startAll(hosts ...*cluster.Host) (runs []*cluster.Running) {
	l.Helper()
	for _, h := range hosts {
		runs = append(runs, l.start(h))
	}
	return runs
}

// launch starts etcd on each host as soon as its run has decided.
func (l listedHosts) launch(reason string, hosts []*cluster.Host, runs []*cluster.Running) {
	l.Helper()
	for i := range l.InExitOrder(runs) {
		r := runs[i].Wait()
		l.Want(r, 0, reason)
		l.startEtcd(hosts[i], r.Stdout)
	}
}

func (l listedHosts) startEtcd(h *cluster.Host, printed string) {
	l.Helper()
	l.Outputs[h] = printed
	if l.format == "env" {
		h.Launch(slices.Concat(l.env, printedVariables(printed)))
	} else {
		h.Launch(l.env, slices.Concat(h.MachineFlags(), strings.Fields(printed))...)
	}
}

func (l listedHosts) boot(reason string, hosts ...*cluster.Host) {
	l.Helper()
	l.launch(reason, hosts, l.startAll(hosts...))
}

// bootstrap boots all hosts, and returns the ID of their cluster.
func (l listedHosts) bootstrap() uint64 {
	l.Helper()
	l.boot(scenario.BootstrapReasons, l.hosts...)
	return l.waitComplete()
}

// waitComplete waits until each host is a healthy voter, and returns the ID of their cluster.
func (l listedHosts) waitComplete() uint64 {
	l.Helper()
	l.Lab.WaitHealthy(len(l.hosts), l.hosts...)
	return l.hosts[0].ClusterID()
}

// join adds a host without data to a running cluster.
func (l listedHosts) join(h *cluster.Host) {
	l.Helper()
	l.boot("join-listed", h)
	l.WantTexts(l.run(h, "promote").Wait(), 0)
}

// replaceDataDir gives a host a new data directory, so the records of its former one do not apply.
func (l listedHosts) replaceDataDir(h *cluster.Host) {
	if h.Running() {
		h.Kill()
	}
	h.DataDir = filepath.Join(l.TempDir(), "data")
}

// reinstall also deletes the snapshots, such as the one that a host saves before it removes its former member.
func (l listedHosts) reinstall(hosts ...*cluster.Host) {
	l.Helper()
	for _, h := range hosts {
		l.replaceDataDir(h)
		if err := os.RemoveAll(filepath.Join(h.Dir(), "snapshots")); err != nil {
			l.Fatal(err)
		}
	}
}

func (l listedHosts) saveSnapshot(h *cluster.Host) {
	l.Helper()
	l.Lab.WaitFor("a snapshot", func(context.Context) error {
		if r := l.run(h, "snapshot save").Wait(); r.Code != 0 {
			return fmt.Errorf("snapshot save: %s", r)
		}
		return nil
	})
}

// awaitMore waits for two more decisions with a text. The second rests on an observation that began after the call.
func (l listedHosts) awaitMore(run *cluster.Running, text string) {
	l.Helper()
	want := strings.Count(run.Log(), text) + 2
	l.Lab.WaitFor("two more decisions", func(context.Context) error {
		switch {
		case strings.Count(run.Log(), text) >= want:
			return nil
		case !run.Running():
			l.Fatalf("want the run to wait with %q: %s", text, run.Wait())
		}
		return fmt.Errorf("want %q %d times in:\n%s", text, want, run.Log())
	})
}

// awaitPatience waits until a run has decided the same so often that --dead-after has passed.
func (l listedHosts) awaitPatience(run *cluster.Running, text string) {
	l.Helper()
	for range 3 {
		l.awaitMore(run, text)
	}
}

// lacksOnly returns what a host logs while it has the proofs of all others but h.
func lacksOnly(h *cluster.Host) string { return fmt.Sprintf("(missing: %q)", h.Addr) }
