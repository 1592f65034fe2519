package outages

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
)

// TestDoctorCauses injects a fault into one, two or all of three members while a client writes to each. It compares
// doctor's report with the injected fault and with what the clients saw. By default it runs a selection of the cases on
// one release of etcd, and with ELASTIC_ETCD_ALL_VERSIONS all cases on all releases. With ELASTIC_ETCD_RECORD=DIR it
// saves the hosts' health samples as test cases for internal/rules/incident/testdata.
//
// The cases run in parallel with each other, but not with other tests, whose load would cause incidents of its own.
func TestDoctorCauses(t *testing.T) {
	netns.Need(t)
	board := newScoreboard(t)
	run := func(name string, usual bool, play func(t *testing.T, version string) outageScore) {
		if !usual && !etcds.All() {
			return
		}
		for _, version := range etcds.Some(name, etcds.Since("3.4")...) {
			t.Run(name+"_"+version, func(t *testing.T) {
				score := play(t, version)
				board.add(score)
				if score.wrongCauses > 0 {
					t.Error("doctor has named a wrong cause for an outage")
				}
			})
		}
	}

	for _, w := range harms {
		for _, variant := range []string{"leader", "follower", "leader_nolog", "follower_nolog"} {
			leads, logged := strings.HasPrefix(variant, "leader"), !strings.HasSuffix(variant, "nolog")
			run(w.cause+"_"+w.name+"_"+variant, !w.rare && logged, func(t *testing.T, version string) outageScore {
				return w.play(t, version, leads, logged)
			})
		}
	}

	for _, w := range clusterHarms {
		for _, variant := range []string{"sampled_log", "unsampled_log", "sampled_nolog", "unsampled_nolog"} {
			sampled, logged := strings.HasPrefix(variant, "sampled"), !strings.HasSuffix(variant, "nolog")
			name := strings.Join([]string{"cluster", w.kind.cause, w.kind.name, w.name, variant}, "_")
			run(name, variant == w.usual, func(t *testing.T, version string) outageScore { return w.play(t, version, sampled, logged) })
		}
	}
}

// play injects the fault into the victim, and checks doctor's report.
func (w harm) play(t *testing.T, version string, leads, logged bool) outageScore {
	if w.needs != nil {
		w.needs(t)
	}

	p := newPatient(t, version, 3, logged, func(host int) hostSetup {
		if host > 0 {
			return hostSetup{}
		}
		return hostSetup{w.realDisk, w.flags}
	})

	if w.controller != "" {
		p.group = p.victim.Confine(w.controller)
	}

	if leads {
		p.lead(p.victim)
	} else {
		p.lead(p.other)
	}

	p.beginWatching()
	began := time.Now()
	w.do(p)
	p.maintainAll()

	seen := p.examine()
	done := injectedFault{period{began, seen.now}, w.cause, hostNames(p.hosts[:1+w.peers])}
	p.faults = []injectedFault{done}
	p.record(seen, p.truth())
	p.wantDiagnosis(seen, w, done)
	score := p.score(seen)
	if logged && !w.undecided && score.missed > 0 {
		t.Error("doctor has missed an outage, although it could read etcd's log")
	}

	return score
}

func (p *patient) wantDiagnosis(e examination, w harm, done injectedFault) {
	found := false
	for _, d := range slices.Concat(e.Incidents, e.Upkeep) {
		named := append(slices.Clone(d.Peers), d.Member)
		slices.Sort(named)
		right := d.Cause == done.cause && slices.Equal(named, done.members)
		found = found || (right && d.Time.Sub(done.from).Abs() < time.Minute)
		if !right && d.Cause != w.remedy && d.Cause != "unknown" { // a busy machine causes elections too
			p.Errorf("a wrong diagnosis: %+v", d)
		}
	}

	if !found && !w.undecided {
		p.Errorf("want %s on %s at %s", done.cause, done.members, done.from.Format(time.TimeOnly))
	}
}
