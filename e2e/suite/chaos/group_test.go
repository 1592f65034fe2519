//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

const chaosEvents = "ELASTIC_ETCD_CHAOS_EVENTS"

// TestChaosGroup lets an auto-scaling group launch, terminate, kill and reboot hosts at random, while a client writes
// and no operator intervenes. The cluster's membership must track the group, and no acknowledged write may be lost. The
// same seed repeats the random choices, but not their timing.
func TestChaosGroup(t *testing.T) {
	seed := scenario.ChaosSeed(t, os.Getenv(chaosEvents) != "")
	versions := etcds.Since("3.4")
	version := versions[seed%uint64(len(versions))]
	t.Logf("seed %d (%s): etcd %s", seed, scenario.ChaosSeedEnv, version)
	g := &groupChaos{hostGroup: newHostGroup(t, version, 3*time.Second), random: rand.New(rand.NewPCG(seed, 0))}
	events := []func() string{g.scaleOut, g.scaleOut, g.launchFirst, g.terminateFirst, g.terminateFirst, g.scaleIn, g.killAndReplace, g.scaleInByKills, g.rebootOne}
	for done, total := 0, scenario.IntFromEnvOr(t, chaosEvents, scenario.ByExtent(8, 30)); done < total; {
		what := events[g.random.IntN(len(events))]()
		if what == "" { // this event is not possible at the moment
			g.runFor(200 * time.Millisecond)
			continue
		}
		done++
		t.Logf("%s event %d: %s", time.Now().Format(time.TimeOnly), done, what)
		if g.random.IntN(3) == 0 {
			g.settle()
		}
		g.runFor(time.Duration(g.random.IntN(2000)) * time.Millisecond) // short, so that the next event often overlaps this one
		g.await("a quorum", g.checkQuorum)
	}

	g.end()
}

// maxHosts limits the load on the test machine. The size limit of a group is tested in package joiner.
const maxHosts = 5

// groupChaos implements the random events. Each returns a description of what it did, or "" if it did nothing.
type groupChaos struct {
	*hostGroup
	random *rand.Rand
}

func (g *groupChaos) scaleOut() string {
	if len(g.nodes) >= maxHosts {
		return ""
	}
	return "launch " + nodeNames(g.launch(1+g.random.IntN(maxHosts-len(g.nodes))))
}

// launchFirst terminates a host once its successor is a voter.
func (g *groupChaos) launchFirst() string {
	fresh := g.launch(1)
	g.await("the new voter", func() error {
		if voters, _ := g.voters(); !slices.Contains(voters, fresh[0]) {
			return fmt.Errorf("%s is not a voter", fresh[0].h.Name)
		}
		return nil
	})
	return fmt.Sprintf("launch %s, then terminate %s", nodeNames(fresh), nodeNames(g.terminateSome(1)))
}

func (g *groupChaos) terminateFirst() string {
	gone := g.terminateSome(len(g.nodes) - 1)
	if len(gone) == 0 {
		return ""
	}
	return fmt.Sprintf("terminate %s, and launch %s", nodeNames(gone), nodeNames(g.launch(len(gone))))
}

func (g *groupChaos) scaleIn() string {
	gone := g.terminateSome(len(g.nodes) - groupMinimum)
	if len(gone) == 0 {
		return ""
	}
	return "terminate " + nodeNames(gone)
}

func (g *groupChaos) killAndReplace() string {
	gone := g.killSome(2)
	if len(gone) == 0 {
		return ""
	}
	return fmt.Sprintf("kill %s, and launch %s", nodeNames(gone), nodeNames(g.launch(len(gone))))
}

func (g *groupChaos) scaleInByKills() string {
	gone := g.killSome(len(g.nodes) - groupMinimum)
	if len(gone) == 0 {
		return ""
	}
	return "kill " + nodeNames(gone)
}

func (g *groupChaos) rebootOne() string {
	voters, _ := g.voters()
	for _, m := range g.pick(voters, 1) {
		m.reboot()
		return "reboot " + m.h.Name
	}
	return ""
}

// terminateSome terminates up to most hosts at once, voters or learners, and always keeps one voter. It respects the
// documented limitation that a termination within --dead-after of a kill can lose the quorum.
func (g *groupChaos) terminateSome(most int) []*node {
	g.runFor(time.Until(g.killed.Add(2 * g.deadAfter)))
	voters, _ := g.voters()
	stays := g.pick(voters, 1)
	if len(stays) == 0 {
		return nil
	}
	// A host whose etcd does not run cannot leave, so its termination would be a kill.
	gone := g.pick(slices.DeleteFunc(g.running(), func(m *node) bool { return m == stays[0] }), most)
	g.terminate(gone...)
	return gone
}

// killSome kills up to most voters, but no more than etcd can survive. It kills none while a host is joining or
// leaving, because the number of voters is unreliable then.
func (g *groupChaos) killSome(most int) []*node {
	voters, listed := g.voters()
	if len(voters) < len(g.nodes) || len(g.leaving) > 0 {
		return nil
	}
	gone := g.pick(voters, min(most, len(voters)-(listed/2+1)))
	g.kill(gone...)
	return gone
}

// pick returns between one and most random hosts, or none if that is impossible.
func (g *groupChaos) pick(from []*node, most int) []*node {
	if most = min(most, len(from)); most < 1 {
		return nil
	}
	g.random.Shuffle(len(from), func(i, j int) { from[i], from[j] = from[j], from[i] })
	return from[:1+g.random.IntN(most)]
}

func nodeNames(nodes []*node) string {
	var all []string
	for _, m := range nodes {
		all = append(all, m.h.Name)
	}
	return strings.Join(all, " ")
}

// terminate begins to power hosts off. Each is destroyed once its leave command has exited.
func (g *hostGroup) terminate(nodes ...*node) {
	for _, m := range nodes {
		g.retire(m, (*cluster.Process).TryStop)
		g.leaving[m] = scenario.LeaveAtPowerOff(g.Lab, m.h, g.Flags(m.h, g.hostFlags()...)...)
	}
}

func (g *hostGroup) checkQuorum() error {
	if _, listed := g.voters(); listed == 0 {
		return errors.New("no member serves a read")
	}
	return nil
}
