package datadir

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// roundsEnv sets the number of rounds that TestVerdictsAfterKills runs on each minor version ("make verdicts").
const roundsEnv = "ELASTIC_ETCD_VERDICT_ROUNDS"

// TestVerdictsAfterKills kills members at random under load, also while their WAL or their database is on a slow disk.
// elastic-etcd may refuse a disk, for a start or a recovery, only if etcd fails on a copy of it. status must never
// report that a member differs, although the one with the slow disk lags.
func TestVerdictsAfterKills(t *testing.T) {
	slots.Parallel(t)
	if _, err := exec.LookPath("strace"); err != nil {
		t.Skipf("NOT TESTED: a slow disk needs strace (.ci/run has it): %v", err)
	}

	rounds, versions := 8, etcds.Some(t.Name(), etcds.Since("3.6")...)
	if text := os.Getenv(roundsEnv); text != "" {
		var err error
		if rounds, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
		versions = etcds.Some(t.Name(), v3Versions...)
	}

	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			newOracle(t, version).play(rounds)
		})
	}
}

// oracle is a cluster under load. Its real etcds show whether the data that a kill leaves behind is usable.
type oracle struct {
	*killing
	version   string
	written   *writer
	stopChurn func()

	disks, ahead, refused, failed int
}

func newOracle(t *testing.T, version string) *oracle {
	o := &oracle{killing: newKilling(t, version), version: version}
	o.random = rand.New(rand.NewPCG(rand.Uint64(), 0)) // a seed would not repeat the moment of a kill
	for _, h := range o.hosts {
		o.start(h, append(o.flags(), "--initial-cluster="+cluster.InitialCluster(o.hosts...))...)
	}
	o.lab.WaitHealthy(len(o.hosts), o.hosts...)
	o.written = o.steadyLoad()
	t.Cleanup(o.written.stop)
	o.stopChurn = scenario.StartChurn(t, o.hosts)
	return o
}

// flags make etcd commit its database often and, in the versions that have a flag for it, send snapshots to a member
// that lags.
func (o *oracle) flags() []string {
	flags := []string{"--backend-batch-interval=10ms", "--heartbeat-interval=50", "--election-timeout=500", "--pre-vote"}
	if o.appliesEarly() {
		flags = append(flags, "--snapshot-catchup-entries=40")
	}
	return flags
}

// appliesEarly reports whether a follower applies entries before they are in its WAL.
func (o *oracle) appliesEarly() bool { return slices.Contains(etcds.Since("3.6"), o.version) }

// steadyLoad writes through each member, and leaves processor time to the etcds.
func (o *oracle) steadyLoad() *writer {
	ctx, cancel := context.WithCancel(o.t.Context())
	w := &writer{cancel: cancel}
	for _, h := range o.hosts {
		w.done.Go(func() {
			pace := time.Tick(50 * time.Millisecond)
			for i := 0; ctx.Err() == nil; i++ {
				<-pace
				try, cancel := context.WithTimeout(ctx, time.Second)
				if h.TryPut(try, fmt.Sprint("key", i%50), strings.Repeat("v", 1+i*i%1500)) == nil {
					w.acked.Add(1)
				}
				cancel()
			}
		})
	}

	return w
}

// play runs the given number of rounds. On versions in which a database can get ahead of its WAL, it continues until
// that has happened.
func (o *oracle) play(rounds int) {
	const maxExtraRounds = 40 // rounds
	round := 0
	for ; round < rounds || o.appliesEarly() && o.ahead == 0; round++ {
		if round > rounds+maxExtraRounds {
			o.t.Fatal("no kill has left a database ahead of its WAL")
		}
		o.round(round)
	}
	o.written.stop()
	o.stopChurn()
	o.lab.WaitSame(o.hosts...)
	o.t.Logf("etcd %s: %d rounds, %d disks, %d with the database ahead, %d snapshots received; etcd failed on %d, %d were refused",
		o.version, round, o.disks, o.ahead, strings.Count(o.hosts[2].Log(), "applied snapshot"), o.failed, o.refused)
}

// round kills the member with the slow disk. Some rounds kill the leader instead, or all members at once.
func (o *oracle) round(n int) {
	victims := o.hosts[2:]
	switch n % 8 {
	case 3:
		victims = []*cluster.Host{o.lab.WaitLeader(o.hosts...)}
	case 6:
		victims = o.hosts
	}

	o.writes(1 + o.random.IntN(10))
	o.kill(victims...)
	if n%4 == 1 {
		o.killCatchingUp(victims[0])
	}

	o.compare(victims)
	scenario.WantNoDivergence(o.t, o.hosts[n%len(o.hosts)].Elastic("status", "-o=json"))
}

func (o *oracle) writes(n int) {
	want := o.written.acked.Load() + int64(n)
	o.lab.WaitFor(fmt.Sprintf("%d writes", n), func(context.Context) error {
		if missing := want - o.written.acked.Load(); missing > 0 {
			return fmt.Errorf("%d are missing", missing)
		}
		return nil
	})
}

// kill kills the hosts and waits until their databases are unlocked, because strace may exit before its etcd does.
func (o *oracle) kill(hosts ...*cluster.Host) {
	for _, h := range slices.Backward(hosts) {
		h.Kill()
	}
	for _, h := range hosts {
		if out, err := exec.Command("flock", filepath.Join(h.DataDir, scenario.DatabaseFile), "true").CombinedOutput(); err != nil {
			o.t.Fatalf("flock: %v: %s", err, out)
		}
	}
}

// killCatchingUp restarts a member that is behind, and kills it soon after it has learned who the leader is.
func (o *oracle) killCatchingUp(h *cluster.Host) {
	o.writes(o.random.IntN(40))
	before := len(h.Log())
	o.restart(h)
	o.lab.WaitFor(h.Name+" to know its leader", func(context.Context) error {
		if h.Running() && !strings.Contains(h.Log()[before:], "elected leader") {
			return errors.New("its log names none")
		}
		return nil
	})
	o.writes(o.random.IntN(8))
	o.kill(h)
}

// restart starts etcd. The last host gets one of three disks at random: one on which each write to the WAL takes up to
// 100 ms, one on which each sync of the database does, or a fast one. Until a kill has left a database ahead of its
// WAL, the host always gets the slowest WAL.
func (o *oracle) restart(h *cluster.Host) {
	h.Wrapper = nil
	if h == o.hosts[2] {
		delay, disk := time.Duration(30+o.random.IntN(70))*time.Millisecond, o.random.IntN(4)
		if o.appliesEarly() && o.ahead == 0 {
			delay, disk = 100*time.Millisecond, 0
		}
		switch disk {
		case 0, 1:
			h.Wrapper = delaying("write", delay, last((&scenario.DataDamager{T: o.t, Host: h}).Files(scenario.WALSegments))[0])
		case 2:
			h.Wrapper = delaying("fdatasync", delay, filepath.Join(h.DataDir, scenario.DatabaseFile))
		}
	}

	o.start(h, o.flags()...)
}

// delaying returns a command that runs a program, and delays a system call on a file.
func delaying(call string, delay time.Duration, file string) []string {
	return []string{"strace", "-f", "--seccomp-bpf", "-o", os.DevNull, "-P", file, "-e", "trace=" + call, "-e", fmt.Sprintf("inject=%s:delay_enter=%d", call, delay.Microseconds())}
}

// compare lets elastic-etcd check the victims' disks, and then starts etcd on copies that were made before the check.
func (o *oracle) compare(victims []*cluster.Host) {
	refusals := map[*cluster.Host]string{}
	for _, h := range victims {
		o.copy(h.DataDir, h.DataDir+".copy")
		refusals[h] = o.verdict(h)
		o.move(h.DataDir+".copy", h.DataDir)
	}

	for _, h := range victims {
		o.restart(h)
	}

	for _, h := range victims {
		switch serves := o.serves(h); {
		case serves && refusals[h] != "":
			o.t.Fatalf("etcd serves on a disk of %s that was refused: %s", h.Name, refusals[h])
		case !serves:
			o.failed++
			o.t.Logf("etcd failed on the disk of %s, of which elastic-etcd said: %q", h.Name, refusals[h])
			o.replace(h)
		}
	}
}

// verdict returns why a start or a recovery refuses the disk of a host, or "".
func (o *oracle) verdict(h *cluster.Host) string {
	o.disks++
	version := "-etcd-version=" + h.Version
	others := scenario.Without(o.hosts, h)
	start := h.Elastic(version, "-endpoints="+others[0].ClientURL()+","+others[1].ClientURL())
	collect := o.lab.Elastic("recover", "collect", "--data-dir="+h.DataDir, version)
	if strings.Contains(start.Stderr, "has the data up to entry") {
		o.ahead++
	}

	for _, r := range []cluster.Result{start, collect} {
		if r.Code != 0 {
			o.refused++
			return r.String()
		}
	}

	return ""
}

// serves waits until etcd answers a linearizable read or exits, and reports whether it is running.
func (o *oracle) serves(h *cluster.Host) bool {
	o.lab.WaitFor(h.Name+" to serve, or to exit", func(ctx context.Context) error {
		if err := cluster.CheckHealthy(ctx, len(o.hosts), h); err != nil && h.Running() {
			return err
		}
		return nil
	})
	return h.Running()
}

// replace lets a host join without its data.
func (o *oracle) replace(h *cluster.Host) {
	other := scenario.Without(o.hosts, h)[0]
	former, _ := other.Membership().Of(h)
	other.Remove(former.ID)
	h.Wipe()
	other.Add(h.PeerURL())
	h.Wrapper = nil
	o.start(h, append(o.flags(), "--initial-cluster="+cluster.InitialCluster(o.hosts...), "--initial-cluster-state=existing")...)
	o.lab.WaitHealthy(len(o.hosts), o.hosts...)
}
