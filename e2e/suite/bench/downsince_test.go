package bench

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// outage is a cluster of three with a follower that is dead.
type outage struct {
	*bench
	dead   *cluster.Host
	living []*cluster.Host
	window time.Duration
}

// BenchmarkDownSince uses the default -dead-after, or a tenth of it with -short. Its three clusters wait concurrently.
func BenchmarkDownSince(b *testing.B) {
	window := time.Minute
	if testing.Short() {
		window /= 10
	}

	replaced, evicted, repaired := newOutage(b, window), newOutage(b, window), newOutage(b, window)
	timer := func() { replaced.maintain(); evicted.maintain() }
	since, tick := time.Now(), time.Tick(window)
	timer()
	repair := timed(repaired.repair)
	for time.Since(since) < 3*window {
		<-tick
		timer()
	}

	const dead = " a member that has been dead for three windows, with the timer on"
	beside := func(d time.Duration) string { return fmt.Sprintf("%.2f × `--dead-after`", float64(d)/float64(window)) }
	join, evict := timed(replaced.join), timed(evicted.evict)
	row(b, "a fresh host is a voter in place of"+dead, short(join), beside(join))
	row(b, "`evict`"+dead, short(evict), beside(evict))
	row(b, "`repair`, `repair --yes` and the start, right after the stop of etcd, without the timer", short(repair), beside(repair))
	b.ReportMetric(0, "ns/op")
}

func newOutage(b *testing.B, window time.Duration) *outage {
	b.Helper()
	s := newBench(b)
	dead := scenario.Without(s.hosts, s.lab.WaitLeader(s.hosts...))[0]
	dead.Kill()
	return &outage{s, dead, scenario.Without(s.hosts, dead), window}
}

// command runs an elastic-etcd command on a host, and checks its exit status.
func (o *outage) command(h *cluster.Host, code int, command ...string) cluster.Result {
	o.B.Helper()
	flags := []string{"-discovery=" + o.token, "-etcd-version=3.6.0", fmt.Sprint("-dead-after=", o.window)}
	run := o.lab.ElasticStart(cluster.Command{Args: slices.Concat(command, h.IdentityFlags(), flags), Env: asOperators, Dir: filepath.Dir(h.DataDir)})
	<-run.Done() // Wait alone would time out before -dead-after has passed
	r := run.Wait()
	if r.Code != code {
		o.B.Fatalf("want exit code %d, got %s", code, r)
	}
	return r
}

func (o *outage) maintain() {
	for _, h := range o.living {
		o.command(h, 0, "maintain")
	}
}

func (o *outage) join() { o.boot(o.lab.Host(scenario.BenchmarkVersion)) }

// boot starts the host, and returns when it serves as a voter.
func (o *outage) boot(h *cluster.Host) {
	o.lastOutput = o.command(h, 0, "-o=flags").Stdout
	o.serve(h)
	o.lab.WaitFor("the new member to vote", func(ctx context.Context) error {
		list, err := o.living[0].TryMembership(ctx)
		if m, listed := list.Of(h); err == nil && (!listed || m.Learner || len(list.Members) != 3) {
			return fmt.Errorf("the members are %v", list.Members)
		}
		return err
	})
}

func (o *outage) evict() {
	o.command(o.living[0], 0, "evict", "--dead")
	if left := o.living[0].Members(); len(left) != 2 {
		o.B.Fatalf("the members are %v", left)
	}
}

func (o *outage) repair() {
	o.command(o.dead, 78, "repair")
	o.command(o.dead, 0, "repair", "--yes")
	o.boot(o.dead)
}
