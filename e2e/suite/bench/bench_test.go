package bench

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// row logs a line of the table.
func row(b *testing.B, what, takes, beside string) {
	b.Helper()
	b.Logf("| %s | %s | %s | `%s` |", what, takes, beside, b.Name())
}

// rounds records how long each side of a comparison took in each round.
type rounds struct{ tool, bare []time.Duration }

// compare runs both sides alternately, and logs a row with the medians. The speed of a
// shared machine drifts, so the ratio is that of the median round.
func compare(b *testing.B, what, beside string, tool, bare func() time.Duration) {
	b.Helper()
	var r rounds
	for b.Loop() {
		r.tool, r.bare = append(r.tool, tool()), append(r.bare, bare())
	}
	r.report(b, what, beside)
}

func (r rounds) report(b *testing.B, what, beside string) {
	b.Helper()
	row(b, what, short(median(r.tool)), withSpread(r.ratios(), beside))
	b.ReportMetric(0, "ns/op")
}

// withSpread formats the median of the rounds' ratios, and their range without the lowest and the highest tenth. A single
// round has no range.
func withSpread(ratios []float64, beside string) string {
	text := fmt.Sprintf("%.2f × %s", median(ratios), beside)
	if len(ratios) == 1 {
		return text
	}
	sorted, outliers := slices.Sorted(slices.Values(ratios)), len(ratios)/10
	return fmt.Sprintf("%s (%.2f–%.2f)", text, sorted[outliers], sorted[len(sorted)-1-outliers])
}

func (r rounds) ratios() []float64 {
	var x []float64
	for i := range r.tool {
		x = append(x, float64(r.tool[i])/float64(r.bare[i]))
	}
	return x
}

func median[T cmp.Ordered](all []T) T { return slices.Sorted(slices.Values(all))[len(all)/2] }

func mean(all []time.Duration) time.Duration {
	var sum time.Duration
	for _, d := range all {
		sum += d
	}
	return sum / time.Duration(len(all))
}

// short formats a duration with about two significant digits.
func short(d time.Duration) string {
	switch {
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.1f ms", d.Seconds()*1000)
	case d < 100*time.Millisecond:
		return fmt.Sprintf("%.0f ms", d.Seconds()*1000)
	}
	return fmt.Sprintf("%.2f s", d.Seconds())
}

func timed(f func()) time.Duration {
	start := time.Now()
	f()
	return time.Since(start)
}

// etcdctl builds the tool of the same release.
func etcdctl(b *testing.B) string {
	b.Helper()
	root, err := etcds.RepositoryRoot()
	if err != nil {
		b.Fatal(err)
	}
	return program(b, filepath.Join(root, "e2e/etcds", scenario.BenchmarkVersion), "go.etcd.io/etcd/etcdctl/v3")
}

func (s *bench) run(h *cluster.Host, reason string, more ...string) time.Duration {
	s.B.Helper()
	r := s.start(h, more...).Wait()
	if r.Code != 0 {
		s.B.Fatalf("want %s, got %s", reason, r)
	}
	s.lastOutput = r.Stdout
	return r.Took
}

// start runs elastic-etcd as an operator would, without the resource limits that the tests set for Go's runtime.
func (s *bench) start(h *cluster.Host, more ...string) *cluster.Running {
	s.B.Helper()
	flags := []string{"-o=flags", "-discovery=" + s.token, "-etcd-version=3.6.0", "-dead-after=1s", "-timeout=60s"}
	return s.lab.ElasticStart(cluster.Command{Args: slices.Concat(h.IdentityFlags(), flags, more), Env: asOperators, Dir: filepath.Dir(h.DataDir)})
}

// bench is a running cluster of three that was bootstrapped with a discovery token.
type bench struct {
	*testing.B
	lab        *cluster.Lab
	disco      *cluster.Discovery
	token      string
	hosts      []*cluster.Host
	lastOutput string // the output of the last run
}

func newBench(b *testing.B) *bench {
	b.Helper()
	return newBenchIn(b, cluster.New(b))
}

func newBenchIn(b *testing.B, lab *cluster.Lab) *bench {
	b.Helper()
	s := &bench{B: b, lab: lab, disco: lab.StartDiscovery(), hosts: lab.Hosts(3, scenario.BenchmarkVersion)}
	s.token = s.disco.NewToken(3)
	for i, r := range s.decide(s.token, s.hosts) {
		s.hosts[i].StartWith(r.Stdout)
	}
	lab.WaitHealthy(3, s.hosts...)
	return s
}

// decide runs elastic-etcd on all hosts at once and returns the results.
func (s *bench) decide(token string, hosts []*cluster.Host) []cluster.Result {
	s.B.Helper()
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, h.ElasticStart("-o=flags", "-discovery="+token))
	}

	var results []cluster.Result
	for _, run := range runs {
		r := run.Wait()
		if r.Code != 0 {
			s.B.Fatalf("bootstrap: %s", r)
		}
		results = append(results, r)
	}

	return results
}

func BenchmarkResume(b *testing.B) {
	s := newBench(b)
	s.hosts[2].Stop()
	ctl := etcdctl(b)
	compare(b, "start a member that has its data", "`etcdctl member list`", func() time.Duration { return s.run(s.hosts[2], "resume-member") },
		func() time.Duration { return runOnce(b, ctl, "--endpoints="+s.hosts[0].ClientURL(), "member", "list") })
}

// heartbeatInterval is the default of etcd's --heartbeat-interval.
const heartbeatInterval = 100 * time.Millisecond

// BenchmarkRestart measures the time that elastic-etcd adds to the restart of a member, which is its run before etcd
// starts. Beside that, it reports the mean time until the member serves, with and without that run.
//
// A restarted member serves only after the leader's next heartbeat. So each round ends just after a heartbeat, and a
// round that began at once would take a whole number of intervals: elastic-etcd would seem to cost either nothing or a
// full interval. Therefore the rounds begin at different points of the interval.
func BenchmarkRestart(b *testing.B) {
	s := newBench(b)
	h := s.hosts[2]
	h.Stop()
	s.run(h, "resume-member")
	s.serve(h)
	var with, alone, own []time.Duration
	for b.Loop() {
		// Steps of 37% spread any number of rounds evenly over the interval.
		offset := time.Duration(len(with)) * heartbeatInterval * 37 / 100 % heartbeatInterval
		restart := func(beforeEtcd func()) time.Duration {
			h.Stop()
			time.Sleep(offset)
			return timed(func() { beforeEtcd(); s.serve(h) })
		}
		with = append(with, restart(func() { own = append(own, s.run(h, "resume-member")) }))
		alone = append(alone, restart(func() {}))
	}

	row(b, "the time added to the restart of a member", short(mean(own)),
		fmt.Sprintf("the member serves after %s, and with etcd alone after %s", short(mean(with)), short(mean(alone))))
	b.ReportMetric(0, "ns/op")
}

// BenchmarkJoin adds a host that never starts. It removes the host again, which is not measured. Each round uses a
// different peer URL, because etcd assigns the same ID to a URL that is added twice within a second, and rejects the ID
// of a removed member.
func BenchmarkJoin(b *testing.B) {
	s := newBench(b)
	fresh := s.lab.Host(scenario.BenchmarkVersion)
	ctl, port := etcdctl(b), 3000
	next := func() string {
		port++
		return strings.Replace(fresh.PeerURL(), ":2380", fmt.Sprintf(":%d", port), 1)
	}

	s.undo(s.hosts[0].Add(next())) // waits until etcd considers its cluster old enough
	compare(b, "join", "`etcdctl member add`", func() time.Duration {
		took := s.run(fresh, "join-listed", "-cluster-size=0", "-initial-advertise-peer-urls="+next())
		s.undo(s.unstarted())
		return took
	}, func() time.Duration {
		took := runOnce(b, ctl, "--endpoints="+s.hosts[0].ClientURL(), "member", "add", "fresh", "--peer-urls="+next())
		s.undo(s.unstarted())
		return took
	})

	most := peak(s.start(fresh, "-cluster-size=0", "-initial-advertise-peer-urls="+next()).Pid())
	s.undo(s.unstarted())
	row(b, "memory of a join", fmt.Sprintf("%.0f MiB", most), fmt.Sprintf("%.2f × `etcdctl member list`", most/peakOf(b, ctl, "--endpoints="+s.hosts[0].ClientURL(), "member", "list")))
}

// unstarted returns the ID of the member that was added last.
func (s *bench) unstarted() uint64 {
	s.B.Helper()
	for _, m := range s.hosts[0].Members() {
		if len(m.ClientURLs) == 0 {
			return m.ID
		}
	}
	s.B.Fatal("no member was added")
	return 0
}

// undo removes a member, together with the membership lock and the join record of its host. Each round uses a different
// peer URL, so the next round would otherwise wait for these keys.
func (s *bench) undo(id uint64) {
	s.B.Helper()
	s.hosts[0].Remove(id)
	if _, err := s.hosts[0].Client().Delete(s.B.Context(), "_elastic-etcd/", clientv3.WithPrefix()); err != nil {
		s.B.Fatalf("delete the membership lock of the last round: %v", err)
	}
}

// BenchmarkBootstrap bootstraps a cluster of three with a new token, and measures the time until all members serve. The
// baseline starts all three etcds at once with the same member list.
func BenchmarkBootstrap(b *testing.B) {
	lab := cluster.New(b)
	s := &bench{B: b, lab: lab, disco: lab.StartDiscovery()}
	var results []cluster.Result
	start := func() {
		for i, r := range results {
			s.hosts[i].StartWith(r.Stdout)
		}
		s.lab.WaitFor("the cluster to serve", func(ctx context.Context) error { return s.healthy(ctx) })
	}

	compare(b, "bootstrap a cluster of three, until it serves", "the same with a static list", func() time.Duration {
		token, hosts := s.disco.NewToken(3), s.freshHosts()
		return timed(func() { results = s.decide(token, hosts); start() })
	}, func() time.Duration {
		s.freshHosts()
		return timed(start)
	})
}

// healthy checks the health of all hosts, as a load balancer would.
func (s *bench) healthy(ctx context.Context) error {
	for _, h := range s.hosts {
		if _, err := scenario.HTTPGet(ctx, h.ClientURL()+"/health"); err != nil {
			return err
		}
	}
	return nil
}

// freshHosts returns three hosts without data. Each round uses the same addresses.
func (s *bench) freshHosts() []*cluster.Host {
	if s.hosts == nil {
		s.hosts = s.lab.Hosts(3, scenario.BenchmarkVersion)
		return s.hosts
	}
	for _, h := range s.hosts {
		h.Kill()
		h.Wipe()
	}
	return s.hosts
}

// BenchmarkGenerator compares the generator of the packages with an empty Go program, on
// this host, which has no configuration. systemd waits for the generator at every boot and
// reload.
func BenchmarkGenerator(b *testing.B) {
	root, err := etcds.RepositoryRoot()
	if err != nil {
		b.Fatal(err)
	}
	generator, empty, out := program(b, filepath.Join(root, "generator/command")), emptyProgram(b), b.TempDir()
	compare(b, "the generator, at each boot and reload", "an empty Go program",
		func() time.Duration { return runOnce(b, generator, out, out, out) }, func() time.Duration { return runOnce(b, empty) })
}

func emptyProgram(b *testing.B) string {
	b.Helper()
	dir := b.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte("package main\n\nfunc main() {}\n"), 0o644); err != nil {
		b.Fatal(err)
	}
	return program(b, dir, "main.go")
}

// program builds the program in a directory.
func program(b *testing.B, dir string, files ...string) string {
	b.Helper()
	binary := filepath.Join(b.TempDir(), "program")
	cmd := exec.Command("go", append([]string{"build", "-ldflags=-s -w", "-o", binary}, files...)...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("build a program: %v: %s", err, out)
	}
	return binary
}

func runOnce(b *testing.B, argv ...string) time.Duration {
	b.Helper()
	return timed(func() {
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			b.Fatalf("%q: %v: %s", argv, err, out)
		}
	})
}
