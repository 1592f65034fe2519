package joiner

import (
	"slices"
	"testing"
)

// listedStates says what host n1 observes of another listed host, which would give the proof own if it were empty. A host
// of an older release, one with another secret and one whose proof is replayed are all "silent".
var listedStates = map[string]func(o *Observation, n int, own EmptyHost){
	"empty":  func(o *Observation, _ int, own EmptyHost) { o.EmptyHosts = append(o.EmptyHosts, own) },
	"silent": failing(Failure{}),
	"hung":   failing(Failure{Hangs: true}),
	"denies": failing(Failure{Denied: TLSFailed}),
	"another list": func(o *Observation, _ int, own EmptyHost) {
		o.EmptyHosts = append(o.EmptyHosts, EmptyHost{own.Cluster + 1, own.Member})
	},
	"relays": func(o *Observation, _ int, own EmptyHost) {
		o.EmptyHosts = slices.Concat(o.EmptyHosts, o.EmptyHosts, []EmptyHost{{own.Cluster, founderID(1)}})
	},
	"unformed": func(o *Observation, n int, _ EmptyHost) { o.Views = append(o.Views, served(n, "unstarted unstarted")) },
	"has run":  func(o *Observation, n int, _ EmptyHost) { o.Views = append(o.Views, served(n, "dead healthy")) },
}

func failing(f Failure) func(*Observation, int, EmptyHost) {
	return func(o *Observation, n int, _ EmptyHost) {
		f.URL = hostURL(n)
		o.Failures = append(o.Failures, f)
	}
}

// ownStates are the states of host n1. Only a "plain" one may give or use proofs.
var ownStates = map[string]func(*Policy, *Observation){
	"plain":            func(*Policy, *Observation) {},
	"no secret":        func(p *Policy, _ *Observation) { p.HasSecret = false },
	"group":            func(p *Policy, _ *Observation) { p.Group = true },
	"larger size":      func(p *Policy, o *Observation) { p.Size = o.Discovery.Size + 1 },
	"unlimited size":   func(p *Policy, _ *Observation) { p.Size = 0 },
	"endpoints":        func(p *Policy, _ *Observation) { p.Endpoints = true },
	"another name":     func(p *Policy, _ *Observation) { p.Name = "other" },
	"another source":   func(_ *Policy, o *Observation) { o.Hints = []Hint{{Source: "command"}} },
	"remembered peer":  func(_ *Policy, o *Observation) { o.Failures = append(o.Failures, Failure{URL: hostURL(9)}) },
	"DNS name":         func(_ *Policy, o *Observation) { o.Discovery.FromDNS = true },
	"SRV records":      func(_ *Policy, o *Observation) { o.Discovery.Kind = KindSRV },
	"heard a member":   func(_ *Policy, o *Observation) { o.Heard = true },
	"beside a restore": func(_ *Policy, o *Observation) { o.AskedForClaim = true },
	"data":             func(_ *Policy, o *Observation) { o.Disk = hasData(1).Disk },
	"damaged data":     func(_ *Policy, o *Observation) { o.Disk.State = DiskDamaged },
	"unmounted disk":   func(_ *Policy, o *Observation) { o.Disk.Unmounted = &Unmounted{} },
	"moved data":       func(_ *Policy, o *Observation) { o.Disk.Moved = &Moved{} },
	"read-only disk":   func(_ *Policy, o *Observation) { o.Disk.ReadOnly = "/data" },
	"lost data":        func(_ *Policy, o *Observation) { o.Disk.Record = &Record{Token: token, Spent: true} },
}

// TestEveryList compares the proofs with the whole watch, for every list of up to four hosts (make test-all: five) in
// every combination of states.
func TestEveryList(t *testing.T) {
	var extend func(others []string)
	extend = func(others []string) {
		if len(others)+1 >= min(largestCluster(t), 5) {
			return
		}
		for state := range listedStates {
			longer := append(slices.Clip(others), state)
			for own := range ownStates {
				checkProofs(t, own, longer)
			}
			extend(longer)
		}
	}

	extend(nil)
}

func checkProofs(t *testing.T, own string, others []string) {
	t.Helper()
	p, o := beginningOfWatch(own, others)
	plan := Decide(p, o)

	skipsWatch := plan.Reason == FounderRecord || plan.Reason == Found
	allEmpty := !slices.ContainsFunc(others, func(state string) bool { return state != "empty" })
	if want := own == "plain" && allEmpty; skipsWatch != want {
		t.Fatalf("%s beside %q: skips the watch = %t, want %t: %s", own, others, skipsWatch, want, plan.Text)
	}

	_, proves := Decision{RulesJoin, p, o, plan}.ProofExchange()
	seesEtcd := slices.ContainsFunc(others, func(state string) bool {
		return slices.Contains([]string{"hung", "denies", "unformed", "has run"}, state)
	})

	if want := own == "plain" && !seesEtcd; proves != want {
		t.Fatalf("%s beside %q: gives a proof = %t, want %t: %s", own, others, proves, want, plan.Text)
	}

	o.EmptyHosts = nil
	o.Elapsed = p.DeadAfter
	if afterWatch := Decide(p, o); proves && afterWatch.Reason != FounderRecord {
		t.Fatalf("%s beside %q: gives a proof, but would not bootstrap after the watch: %s", own, others, afterWatch.Text)
	}
}

func beginningOfWatch(own string, others []string) (Policy, Observation) {
	p := host(1, func(p *Policy) { p.HasSecret = true })
	o := observed()
	o.Elapsed = 0
	o.Discovery = Discovery{Kind: KindStatic, Token: token, Size: len(others) + 1}
	for n := 1; n <= o.Discovery.Size; n++ {
		o.Discovery.Entries = append(o.Discovery.Entries, founder(n))
	}

	id, _ := o.Discovery.bootstrappedID()
	for i, state := range others {
		listedStates[state](&o, i+2, EmptyHost{id, founderID(i + 2)})
	}

	ownStates[own](&p, &o)
	return p, o
}
