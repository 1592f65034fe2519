package joiner

import (
	"maps"
	"slices"
	"testing"
	"time"
)

// fixedStates adds the etcds to listedStates that --bootstrap-when-empty must tell from an unformed one.
func fixedStates() map[string]func(*Observation, int, EmptyHost) {
	serving := func(change func(*View)) func(*Observation, int, EmptyHost) {
		return func(o *Observation, n int, own EmptyHost) {
			v := View{From: hostURL(n), ClusterID: own.Cluster, PeerVerified: true}
			for i := 1; i <= o.Discovery.Size; i++ {
				v.Members = append(v.Members, Member{ID: founderID(i), PeerURLs: []string{hostURL(i)}})
			}
			change(&v)
			o.Views = append(o.Views, v)
		}
	}

	states := maps.Clone(listedStates)
	states["unformed"] = serving(func(*View) {})
	states["unverified"] = serving(func(v *View) { v.PeerVerified = false })
	states["has run"] = serving(func(v *View) { v.Members[0].ClientURLs = []string{"http://10.0.0.1:2379"} })
	states["restarting"] = serving(func(v *View) { v.Members = nil })
	states["another cluster"] = serving(func(v *View) { v.ClusterID++ })
	return states
}

// emptyStates are the states of host n1 in which it has nothing.
var emptyStates = map[string]func(*Policy, *Observation){
	"plain":       func(*Policy, *Observation) {},
	"after a day": func(_ *Policy, o *Observation) { o.Elapsed = Duration(24 * time.Hour) },
	"recorded":    func(_ *Policy, o *Observation) { o.Disk.Record = &Record{Token: token, MemberID: founderID(1)} },
	"larger size": ownStates["larger size"],
}

// knowingStates are those in which it neither proves nor bootstraps.
func knowingStates() map[string]func(*Policy, *Observation) {
	states := map[string]func(*Policy, *Observation){
		"was a member":  func(_ *Policy, o *Observation) { o.Past.Record = "peers.json" },
		"snapshots":     func(_ *Policy, o *Observation) { o.Past.Directory = "/backups" },
		"uploads":       func(_ *Policy, o *Observation) { o.Past.Bucket = "s3://backups" },
		"silent bucket": func(_ *Policy, o *Observation) { o.Past.Unread = "no answer" },
	}
	for _, name := range []string{"another name", "DNS name", "heard a member", "beside a restore", "data", "damaged data",
		"unmounted disk", "moved data", "read-only disk", "lost data"} {
		states[name] = ownStates[name]
	}
	return states
}

// TestEveryFixedList checks --bootstrap-when-empty for every list of up to four hosts, in every combination of states.
func TestEveryFixedList(t *testing.T) {
	states, knowing := fixedStates(), knowingStates()

	var extend func(others []string)
	extend = func(others []string) {
		for state := range states {
			longer := append(slices.Clip(others), state)
			p, o := beginningOfWatch("plain", slices.Repeat([]string{"silent"}, len(longer)))
			p.WhenEmpty, o.Failures = true, nil
			id, _ := o.Discovery.bootstrappedID()
			for i, other := range longer {
				states[other](&o, i+2, EmptyHost{id, founderID(i + 2)})
			}

			checkFixedList(t, p, o, longer, emptyStates, true)
			checkFixedList(t, p, o, longer, knowing, false)
			if len(longer)+1 < min(largestCluster(t), 4) {
				extend(longer)
			}
		}
	}

	extend(nil)
}

func checkFixedList(t *testing.T, base Policy, seen Observation, others []string,
	own map[string]func(*Policy, *Observation), isEmpty bool) {
	t.Helper()
	anyIs := func(states ...string) bool {
		return slices.ContainsFunc(others, func(state string) bool { return slices.Contains(states, state) })
	}
	allShowNothing := count(others, func(state string) bool { return state == "empty" || state == "unformed" }) == len(others)
	seesMember := anyIs("denies", "has run", "restarting", "another cluster")

	for name, change := range own {
		p, o := base, seen
		change(&p, &o)
		plan := Decide(p, o)

		bootstraps := plan.Reason == FounderRecord || plan.Reason == Found
		if want := isEmpty && allShowNothing; bootstraps != want {
			t.Fatalf("%s beside %q: bootstraps = %t, want %t: %s", name, others, bootstraps, want, plan.Text)
		}

		_, proves := Decision{RulesJoin, p, o, plan}.ProofExchange()
		if want := isEmpty && !seesMember; proves != want {
			t.Fatalf("%s beside %q: gives a proof = %t, want %t: %s", name, others, proves, want, plan.Text)
		}
	}
}
