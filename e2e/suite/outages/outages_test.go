package outages

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
)

// faultKind is a fault that can hit any number of hosts at once.
type faultKind struct {
	cause, name string
	begin       func(p *patient, victims []*cluster.Host) (end func())
	haltsHost   bool // maintain does not run on the victims either
	realDisk    bool
	needs       func(*testing.T)
}

var (
	stopFault = faultKind{cause: "stop", name: "sigterm", begin: func(p *patient, victims []*cluster.Host) func() {
		p.signalAll(victims, (*cluster.Process).TryStop)
		return func() { resumeAll(victims) }
	}}
	killFault = faultKind{cause: "killed", name: "sigkill", begin: func(p *patient, victims []*cluster.Host) func() {
		p.signalAll(victims, (*cluster.Process).TryKill)
		return func() { resumeAll(victims) }
	}}
	powerFault = faultKind{cause: "killed", name: "power-cut", haltsHost: true, begin: func(p *patient, victims []*cluster.Host) func() {
		p.isolate(victims) // first, because a host without power closes no connection
		p.signalAll(victims, (*cluster.Process).TryKill)
		return func() { p.net.Heal(); resumeAll(victims) }
	}}
	sigstopFault = faultKind{cause: "paused", name: "sigstop", begin: func(p *patient, victims []*cluster.Host) func() {
		p.signalAll(victims, (*cluster.Process).TryFreeze)
		return func() { p.signalAll(victims, (*cluster.Process).TryThaw) }
	}}
	pauseFault = faultKind{cause: "paused", name: "machine", haltsHost: true, begin: func(p *patient, victims []*cluster.Host) func() {
		thaw := sigstopFault.begin(p, victims)
		time.Sleep(300 * time.Millisecond) // lets packets in flight arrive, which a paused kernel would not retransmit
		p.isolate(victims)
		return func() { p.net.Heal(); thaw() }
	}}
	partitionFault = faultKind{cause: "lost-link", name: "partition", begin: func(p *patient, victims []*cluster.Host) func() {
		p.isolate(victims)
		return p.net.Heal
	}}
	diskFault = faultKind{cause: "slow-disk", name: "hung", realDisk: true, needs: needSlowDisk, begin: func(p *patient, victims []*cluster.Host) func() {
		return p.net.StallDisks(victims...)
	}}
	clientPortFault = faultKind{cause: "unreachable", name: "client-port", needs: needProgram("iptables"), begin: func(p *patient, victims []*cluster.Host) func() {
		onAll := func(script string) {
			for _, h := range victims {
				p.net.OnHost(h, script)
			}
		}
		onAll(`iptables -w -A INPUT -p tcp --dport 2379 -j REJECT --reject-with tcp-reset`)
		return func() { onAll(`iptables -w -F`) }
	}}
	floodFault = faultKind{cause: "overload", name: "ranges", begin: (*patient).flood}
)

// clusterHarm is a test case whose fault involves several members. The first host is the leader, unless followers is
// set.
type clusterHarm struct {
	kind      faultKind
	name      string
	victims   int            // how many hosts are hit, counted from the first
	length    time.Duration  // 0 means stallTime
	do        func(*patient) // replaces the plain fault
	followers bool           // the witness is the leader
	harmless  bool           // the writers need not see a gap
	traceless bool           // only a sample during the fault shows it
	onlySlow  bool           // etcd still commits, too late for the writers, so doctor need only report an incident
	usual     string         // the variant that "make test-all" runs
}

var clusterHarms = []clusterHarm{
	{kind: stopFault, name: "two", victims: 2, usual: "sampled_log"},
	{kind: stopFault, name: "two-followers", victims: 2, followers: true},
	{kind: killFault, name: "two", victims: 2},
	{kind: killFault, name: "all", victims: 3},
	{kind: powerFault, name: "two", victims: 2, length: 3 * sampleInterval},
	{kind: pauseFault, name: "all", victims: 3, usual: "unsampled_log"},
	{kind: pauseFault, name: "two", victims: 2},
	{kind: sigstopFault, name: "all", victims: 3},
	{kind: sigstopFault, name: "two", victims: 2, length: 15 * time.Second},
	{kind: sigstopFault, name: "two-followers", victims: 2, followers: true},
	{kind: partitionFault, name: "all", victims: 3},
	{kind: diskFault, name: "two-followers", victims: 2, followers: true},
	{kind: diskFault, name: "all", victims: 3},
	{kind: clientPortFault, name: "all", victims: 3, length: 3 * sampleInterval, traceless: true},
	{kind: floodFault, name: "all", victims: 3, onlySlow: true},
	{kind: stopFault, name: "another-is-down", do: func(p *patient) {
		p.inject(killFault, p.hosts[:1], func() {
			time.Sleep(stallTime)
			p.injectFor(stallTime, stopFault, p.hosts[1:2])
			p.Lab.WaitHealthy(3, p.hosts[1:]...)
			time.Sleep(longGap) // so that the outage is clearly shorter than the first member's absence
		})
	}},
	{kind: stopFault, name: "rolling", harmless: true, do: func(p *patient) {
		for i := range p.hosts {
			p.injectFor(3*time.Second, stopFault, p.hosts[i:i+1])
			p.Lab.WaitHealthy(3, p.hosts...)
		}
	}},
	{kind: faultKind{cause: "none", name: "load"}, name: "healthy", harmless: true, do: func(p *patient) {
		value := strings.Repeat("x", 1000)
		defer p.repeat(8, 50*time.Millisecond, clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("load", value), clientv3.OpGet("key")}, nil))()
		time.Sleep(2 * stallTime)
	}},
}

// sampleInterval is the interval of maintain in the cases that take samples during the fault.
const sampleInterval = 10 * time.Second

// play injects the fault, and scores doctor's report.
func (w clusterHarm) play(t *testing.T, version string, sampled, logged bool) outageScore {
	if w.kind.needs != nil {
		w.kind.needs(t)
	}

	p := newPatient(t, version, 3, logged, func(int) hostSetup { return hostSetup{realDisk: w.kind.realDisk} })
	if w.followers {
		p.lead(p.witness)
	} else {
		p.lead(p.victim)
	}

	p.beginWatching()
	var timers []maintainTimer
	if sampled {
		for i, h := range p.hosts {
			timers = append(timers, maintainTimer{h, sampleInterval/2 + time.Duration(i)*time.Second, sampleInterval})
		}
	}

	stopTimers := p.startTimers(timers)
	if w.do != nil {
		w.do(p)
	} else {
		p.injectFor(max(w.length, stallTime), w.kind, p.hosts[:w.victims])
	}

	p.waitRecovered()
	stopTimers()

	seen := p.examineAfterTwoRounds()
	p.record(seen, p.truth())
	score := p.score(seen)
	if !w.harmless && score.found+score.missed == 0 {
		t.Error("the fault has caused no long gap, so this case tests nothing")
	}

	leavesTrace := logged && (sampled || !w.traceless)
	if w.onlySlow {
		if !slices.ContainsFunc(seen.Incidents, func(d diagnosis) bool { return d.Cause == w.kind.cause }) {
			t.Errorf("want an incident with the cause %s", w.kind.cause)
		}
	} else if leavesTrace && score.missed > 0 {
		t.Error("doctor has missed an outage, although it could read etcd's log")
	}

	return score
}

// inject keeps a fault in place while meanwhile runs.
func (p *patient) inject(kind faultKind, victims []*cluster.Host, meanwhile func()) {
	if kind.haltsHost {
		for _, h := range victims {
			p.busy[h].Lock()
			defer p.busy[h].Unlock()
		}
	}
	began := time.Now()
	func() {
		defer kind.begin(p, victims)()
		meanwhile()
	}()
	p.faults = append(p.faults, injectedFault{period{began, time.Now()}, kind.cause, hostNames(victims)})
}

func (p *patient) injectFor(length time.Duration, kind faultKind, victims []*cluster.Host) {
	p.inject(kind, victims, func() { time.Sleep(length) })
}

// waitRecovered waits until all members are healthy and the writers have noticed it.
func (p *patient) waitRecovered() {
	p.Lab.WaitHealthy(len(p.hosts), p.hosts...)
	p.Lab.WaitFor("a write", func(context.Context) error {
		if age := p.writers.sinceServed(); age > writeInterval {
			return fmt.Errorf("the last one is %v old", age)
		}
		return nil
	})
}

// signalAll acts on the etcd of all victims at once.
func (p *patient) signalAll(victims []*cluster.Host, signal func(*cluster.Process) error) {
	errs := make([]error, len(victims))
	var all sync.WaitGroup
	for i, h := range victims {
		all.Go(func() { errs[i] = signal(h.Etcd()) })
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		p.Fatal(err)
	}
}

func resumeAll(victims []*cluster.Host) {
	for _, h := range victims {
		h.Resume()
	}
}

func (p *patient) isolate(victims []*cluster.Host) {
	for _, h := range victims {
		p.net.Around(p.net.Port(h), netns.Cut)
	}
}

// flood sends transactions that compare a large range many times. Each member evaluates the comparisons when
// it applies the transaction, so all other writes wait behind it.
func (p *patient) flood([]*cluster.Host) (end func()) {
	const keys, maxTxnOps = 2500, 128
	client := p.witness.Client()
	for first := 0; first < keys; first += maxTxnOps {
		var puts []clientv3.Op
		for i := range maxTxnOps {
			puts = append(puts, clientv3.OpPut(fmt.Sprint("many/", first+i), ""))
		}
		if _, err := client.Txn(p.Context()).Then(puts...).Commit(); err != nil {
			p.Fatal(err)
		}
	}

	var compares []clientv3.Cmp
	for range maxTxnOps {
		compares = append(compares, clientv3.Compare(clientv3.Version("many/"), ">", 0).WithPrefix())
	}

	return p.repeat(10, writeInterval, clientv3.OpTxn(compares, []clientv3.Op{clientv3.OpPut("flood", "")}, nil))
}

// repeat lets several clients send a request to the witness, each at most once in an interval.
func (p *patient) repeat(clients int, interval time.Duration, request clientv3.Op) (stop func()) {
	client := p.witness.Client()
	ctx, cancel := context.WithCancel(p.Context())
	for range clients {
		go func() {
			for tick := time.Tick(interval); ctx.Err() == nil; <-tick {
				_, _ = client.Do(ctx, request) // it may time out under its own load
			}
		}()
	}
	return cancel
}

func hostNames(hosts []*cluster.Host) (names []string) {
	for _, h := range hosts {
		names = append(names, h.Name)
	}
	return names
}
