package recovery

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// entry is an entry of a raft log. No two entries are equal.
type entry struct{ term, number uint64 }

// node is a voter in a model of raft.
type node struct {
	term   uint64 // the latest term that it has seen
	log    []entry
	commit int // entries that it knows to be committed
}

func (n *node) lastTerm() uint64 {
	if len(n.log) == 0 {
		return 0
	}
	return n.log[len(n.log)-1].term
}

func (n *node) survivor(i int) Survivor {
	return Survivor{Format: Format, Cluster: 1, Member: idOf(names5[i]), Name: names5[i], Members: members(names5...),
		LastTerm: n.lastTerm(), LastIndex: uint64(len(n.log)), Commit: uint64(n.commit)}.Sealed()
}

var names5 = []string{"n1", "n2", "n3", "n4", "n5"}

// group is five voters, with all entries that were ever committed.
type group struct {
	nodes     []*node
	leads     map[uint64]*node // the leader of each term. An old one may not know of the next
	committed []entry
	numbers   uint64
}

// elect makes a node the leader if a random quorum votes for it.
func (g *group) elect(r *rand.Rand) {
	n := g.nodes[r.IntN(5)]
	term := n.term + 1
	voters := r.Perm(5)[:3]
	for _, i := range voters {
		v := g.nodes[i]
		if v != n && (v.term >= term || v.lastTerm() > n.lastTerm() || v.lastTerm() == n.lastTerm() && len(v.log) > len(n.log)) {
			return
		}
	}

	for _, i := range voters {
		g.nodes[i].term = term
	}

	n.term, g.leads[term] = term, n
	g.propose(term)
}

func (g *group) propose(term uint64) {
	g.numbers++
	g.leads[term].log = append(slices.Clip(g.leads[term].log), entry{term, g.numbers})
}

// write makes a current or former leader append an entry and send its log to some nodes.
func (g *group) write(r *rand.Rand) {
	var terms []uint64
	for term, n := range g.leads {
		if n.term == term {
			terms = append(terms, term)
		}
	}

	if len(terms) == 0 {
		return
	}

	slices.Sort(terms)
	term := terms[r.IntN(len(terms))]
	g.propose(term)
	leader, have := g.leads[term], 1
	for _, i := range r.Perm(5)[:r.IntN(5)] {
		if n := g.nodes[i]; n != leader && n.term <= term {
			n.term, n.log, n.commit = term, leader.log, max(n.commit, leader.commit)
			have++
		}
	}

	if have >= 3 {
		leader.commit = len(leader.log)
		g.committed = leader.log
	}
}

// kept is how many of the committed entries a node has.
func (g *group) kept(n *node) int {
	i := 0
	for i < min(len(n.log), len(g.committed)) && n.log[i] == g.committed[i] {
		i++
	}
	return i
}

// TestNewestHasAll: in a model of raft, the chosen survivor has each committed entry that
// any survivor has. The one with the greatest commit index does not always have them.
func TestNewestHasAll(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	worse := 0
	for round := range 2000 {
		g := &group{leads: map[uint64]*node{}}
		for range 5 {
			g.nodes = append(g.nodes, &node{term: 1}) // initial members start in term 1
		}
		for range 5 + r.IntN(25) {
			if r.IntN(4) == 0 {
				g.elect(r)
			} else {
				g.write(r)
			}
		}
		hosts := r.Perm(5)
		two := []Survivor{g.nodes[hosts[0]].survivor(hosts[0]), g.nodes[hosts[1]].survivor(hosts[1])}
		if max(two[0].LastTerm, two[1].LastTerm) < 2 {
			continue // there is nothing to recover
		}
		p, err := Choose(two, Options{Lost: []string{names5[hosts[2]], names5[hosts[3]], names5[hosts[4]]}})
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		a, b := g.kept(g.nodes[hosts[0]]), g.kept(g.nodes[hosts[1]])
		if kept := g.kept(g.nodes[slices.Index(names5, p.Chosen.Name)]); kept < max(a, b) {
			t.Fatalf("round %d: the chosen survivor has %d committed entries, of %d and %d", round, kept, a, b)
		}
		if two[0].Commit > two[1].Commit && a < b {
			worse++
		}
	}

	if worse == 0 {
		t.Error("the greatest commit index was never wrong: the model has too little lag")
	}

	t.Logf("the greatest commit index was wrong in %d rounds", worse)
}
