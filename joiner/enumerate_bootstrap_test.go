package joiner

import (
	"slices"
	"testing"
	"time"
)

// listedStates says what host n1 observes of the listed host n. A host with another secret and one whose proof is
// replayed are both "silent".
var listedStates = map[string]func(o *Observation, n int){
	"empty":        proving(func(Observation, *EmptyHost) {}),
	"agrees":       proving(func(o Observation, h *EmptyHost) { h.Tokens = []string{"earlier", generatedToken(o)} }),
	"has moved on": proving(func(o Observation, h *EmptyHost) { h.Tokens = []string{generatedToken(o), "later"} }),
	"another list": proving(func(_ Observation, h *EmptyHost) { h.List++ }),
	"relays": func(o *Observation, _ int) {
		o.EmptyHosts = slices.Concat(o.EmptyHosts, o.EmptyHosts, []EmptyHost{emptyProof(*o, 1)})
	},
	"silent":      failing(Failure{}),
	"hung":        failing(Failure{Hangs: true}),
	"denies":      failing(Failure{Denied: TLSFailed}),
	"has begun":   runningEtcd(generatedToken, func(*View) {}),
	"has seen n1": runningEtcd(generatedToken, func(v *View) { v.Members[0].ClientURLs = []string{"http://10.0.0.1:2379"} }),
	"old disk":    runningEtcd(func(Observation) string { return token }, func(*View) {}),
}

func proving(change func(Observation, *EmptyHost)) func(*Observation, int) {
	return func(o *Observation, n int) {
		proof := emptyProof(*o, n)
		change(*o, &proof)
		o.EmptyHosts = append(o.EmptyHosts, proof)
	}
}

func failing(f Failure) func(*Observation, int) {
	return func(o *Observation, n int) {
		f.URL = hostURL(n)
		o.Failures = append(o.Failures, f)
	}
}

func runningEtcd(tokenOf func(Observation) string, change func(*View)) func(*Observation, int) {
	return func(o *Observation, n int) {
		v := View{From: hostURL(n)}
		for i := 1; i <= o.Discovery.Size; i++ {
			v.Members = append(v.Members, Member{PeerURLs: []string{hostURL(i)}})
		}
		v.ClusterID = underToken(v.Members, tokenOf(*o))
		change(&v)
		o.Views = append(o.Views, v)
	}
}

type ownState func(*Policy, *Observation)

// emptyStates are the states of host n1 in which it has nothing.
var emptyStates = map[string]ownState{
	"plain":       func(*Policy, *Observation) {},
	"secret":      func(p *Policy, _ *Observation) { p.HasSecret = true },
	"group":       func(p *Policy, _ *Observation) { p.Group = true },
	"after a day": func(_ *Policy, o *Observation) { o.Elapsed = Duration(24 * time.Hour) },
	"larger size": func(p *Policy, o *Observation) { p.Size = o.Discovery.Size + 1 },
	"DNS name":    func(p *Policy, o *Observation) { o.Discovery.FromDNS, p.Size = true, o.Discovery.Size },
	"has watched": func(p *Policy, o *Observation) { p.Endpoints, o.Elapsed = true, p.DeadAfter },
	"old record":  func(_ *Policy, o *Observation) { o.Disk.Record = recordOf(1, token) },
	"fresh start": func(_ *Policy, o *Observation) {
		o.Disk.Record, o.Past = &BootstrapRecord{FreshStart: true}, Past{Record: "peers.json", Directory: "/backups"}
	},
}

// knowingStates are those in which it neither proves nor bootstraps.
var knowingStates = map[string]ownState{
	"was a member":     func(_ *Policy, o *Observation) { o.Past.Record = "peers.json" },
	"snapshots":        func(_ *Policy, o *Observation) { o.Past.Directory = "/backups" },
	"uploads":          func(_ *Policy, o *Observation) { o.Past.Bucket = "s3://backups" },
	"silent bucket":    func(_ *Policy, o *Observation) { o.Past.Unread = "no answer" },
	"lost data":        func(_ *Policy, o *Observation) { o.Disk.Record = &BootstrapRecord{Token: "any", Spent: true} },
	"used permit":      func(_ *Policy, o *Observation) { o.Disk.Record = &BootstrapRecord{FreshStart: true, Spent: true} },
	"endpoints":        func(p *Policy, _ *Observation) { p.Endpoints = true },
	"another source":   func(_ *Policy, o *Observation) { o.Hints = []Hint{{Source: "command"}} },
	"another name":     func(p *Policy, _ *Observation) { p.Name = "other" },
	"DNS without size": func(_ *Policy, o *Observation) { o.Discovery.Kind = KindSRV },
	"heard a member":   func(_ *Policy, o *Observation) { o.Heard = true },
	"beside a restore": func(_ *Policy, o *Observation) { o.AskedForClaim = true },
	"data":             func(_ *Policy, o *Observation) { o.Disk = hasData(1).Disk },
	"damaged data":     func(_ *Policy, o *Observation) { o.Disk.State = DiskDamaged },
	"unmounted disk":   func(_ *Policy, o *Observation) { o.Disk.Unmounted = &Unmounted{} },
	"moved data":       func(_ *Policy, o *Observation) { o.Disk.Moved = &Moved{} },
	"read-only disk":   func(_ *Policy, o *Observation) { o.Disk.ReadOnly = "/data" },
}

// TestEveryList checks the bootstrap of every list of up to four hosts, in every combination of states.
func TestEveryList(t *testing.T) {
	var extend func(others []string)
	extend = func(others []string) {
		p, o := besideListed(others)
		checkFirstToken(t, p, o, others, emptyStates, true)
		checkFirstToken(t, p, o, others, knowingStates, false)
		checkStart(t, p, o, others)
		if len(others)+1 >= min(largestCluster(t), 4) {
			return
		}
		for state := range listedStates {
			extend(append(slices.Clip(others), state))
		}
	}

	extend(nil)
}

func besideListed(others []string) (Policy, Observation) {
	o := observed()
	o.Elapsed, o.Seed = 0, seedOf(1)
	o.Discovery = Discovery{Kind: KindStatic, Source: SourceHosts, Token: token, Size: len(others) + 1}
	for n := 1; n <= o.Discovery.Size; n++ {
		o.Discovery.Entries = append(o.Discovery.Entries, founder(n))
	}

	for i, state := range others {
		listedStates[state](&o, i+2)
	}
	return host(1, func(p *Policy) { p.WhenEmpty = true }), o
}

func countStates(all []string, states ...string) int {
	return count(all, func(state string) bool { return slices.Contains(states, state) })
}

// checkFirstToken checks a host that has not recorded a token yet.
func checkFirstToken(t *testing.T, base Policy, seen Observation, others []string, own map[string]ownState, isEmpty bool) {
	t.Helper()
	allProve := countStates(others, "empty", "agrees", "has moved on") == len(others)
	seesMember := countStates(others, "denies", "has seen n1") > 0

	for name, change := range own {
		p, o := base, seen
		change(&p, &o)
		plan := Decide(p, o)

		if plan.Reason == Found {
			t.Fatalf("%s beside %q: starts etcd without a recorded token: %s", name, others, plan.Text)
		}
		if records, want := plan.Reason == InitialMemberRecord, isEmpty && allProve; records != want {
			t.Fatalf("%s beside %q: records a token = %t, want %t: %s", name, others, records, want, plan.Text)
		}

		_, proves := Decision{RulesJoin, p, o, plan}.ProofExchange()
		mayHideMember := p.Endpoints && countStates(others, "hung") > 0
		if want := isEmpty && !seesMember && !mayHideMember; proves != want {
			t.Fatalf("%s beside %q: gives a proof = %t, want %t: %s", name, others, proves, want, plan.Text)
		}
	}
}

// checkStart checks a host that has recorded the token of the current seeds.
func checkStart(t *testing.T, p Policy, o Observation, others []string) {
	t.Helper()
	generated := generatedToken(o)
	o.Disk.Record = recordOf(1, generated)
	plan := Decide(p, o)

	allAgree := countStates(others, "agrees") == len(others)
	follows := countStates(others, "has begun") > 0 && countStates(others, "has seen n1") == 0
	if starts, want := plan.Reason == Found, allAgree || follows; starts != want {
		t.Fatalf("beside %q: starts etcd = %t, want %t: %s", others, starts, want, plan.Text)
	}
	if plan.Reason == Found && plan.Config.InitialClusterToken != generated {
		t.Fatalf("beside %q: token = %q, want %q", others, plan.Config.InitialClusterToken, generated)
	}
}
