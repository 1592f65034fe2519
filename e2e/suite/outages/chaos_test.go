//go:build long

package outages

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestDoctorChaos injects random faults into random members while each host runs maintain at its own times, and
// compares doctor's outages with the gaps that the writers saw. It records cases like TestDoctorCauses.
func TestDoctorChaos(t *testing.T) {
	netns.Need(t)
	first := scenario.ChaosSeed(t, scenario.IsLongChaosRun())

	board := newScoreboard(t)
	t.Cleanup(func() {
		total := board.total
		// A gap may leave no trace, so a single missed outage does not fail the test.
		if total.missed > max(total.found, 2) {
			t.Error("doctor has missed most outages")
		}
		// Faults in quick succession share samples, so doctor blames some outages on the neighbouring fault.
		if 4*total.wrongCauses > total.found {
			t.Error("the wrong causes exceed a quarter of the outages found")
		}
	})

	for i := range uint64(scenario.IntFromEnvOr(t, scenario.ChaosRoundsEnv, 10)) {
		round := planDoctorRound(first + i)
		name := fmt.Sprintf("chaos_%d_%s", first+i, map[bool]string{true: "log", false: "nolog"}[round.logged])
		for _, version := range etcds.Some(name, etcds.Since("3.4")...) {
			t.Run(name+"_"+version, func(t *testing.T) { board.add(round.play(t, version)) })
		}
	}
}

// doctorRound holds all the random choices that are derived from one seed.
type doctorRound struct {
	size    int
	logged  bool
	witness int
	timers  []maintainTimer // without their hosts
	faults  []plannedFault
}

type plannedFault struct {
	kind         faultKind
	victims      []int
	calm, length time.Duration // the time without a fault, and then the length of the fault
}

// randomFaults leaves out floodFault, which would starve the other clusters on the machine.
var randomFaults = []faultKind{stopFault, killFault, powerFault, sigstopFault, pauseFault, partitionFault, diskFault, clientPortFault}

func planDoctorRound(seed uint64) doctorRound {
	random := rand.New(rand.NewPCG(seed, 0))
	seconds := func(least, most int) time.Duration {
		return time.Duration(1000*least+random.IntN(1000*(most-least))) * time.Millisecond
	}

	r := doctorRound{size: []int{3, 3, 5}[random.IntN(3)], logged: seed%2 == 0}
	r.witness = random.IntN(r.size)
	for range r.size {
		r.timers = append(r.timers, maintainTimer{first: seconds(0, 25), interval: seconds(20, 30)})
	}

	for range 2 {
		count := 1 + max(random.IntN(r.size), random.IntN(r.size)) // mostly a majority
		r.faults = append(r.faults, plannedFault{
			kind:    randomFaults[random.IntN(len(randomFaults))],
			victims: random.Perm(r.size)[:count],
			calm:    seconds(3, 20),
			length:  seconds(3, 40),
		})
	}

	return r
}

func (r doctorRound) play(t *testing.T, version string) outageScore {
	realDisk := slices.ContainsFunc(r.faults, func(f plannedFault) bool { return f.kind.realDisk })
	for _, f := range r.faults {
		if f.kind.needs != nil {
			f.kind.needs(t)
		}
	}

	p := newPatient(t, version, r.size, r.logged, func(int) hostSetup { return hostSetup{realDisk: realDisk} })
	p.witness = p.hosts[r.witness]
	p.beginWatching()
	timers := slices.Clone(r.timers)
	for i, h := range p.hosts {
		timers[i].host = h
	}

	stopTimers := p.startTimers(timers)
	for _, f := range r.faults {
		var victims []*cluster.Host
		for _, i := range f.victims {
			victims = append(victims, p.hosts[i])
		}
		time.Sleep(f.calm)
		t.Logf("%s (%s) on %v of %d members for %v", f.kind.cause, f.kind.name, hostNames(victims), r.size, f.length)
		p.injectFor(f.length, f.kind, victims)
		p.waitRecovered()
	}

	stopTimers()

	seen := p.examineAfterTwoRounds()
	p.record(seen, p.faultLines())
	return p.score(seen)
}
