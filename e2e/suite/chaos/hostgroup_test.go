package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestGroupShrinksByKills kills two of a group's five hosts. maintain alone must shrink the cluster back to three
// members, and repair the registrations in its discovery token.
func TestGroupShrinksByKills(t *testing.T) {
	g := newHostGroup(t, etcds.Some(t.Name(), etcds.Since("3.4")...)[0], time.Second)
	initialMember, later := g.nodes[0], g.launch(2)
	g.settle()

	g.kill(initialMember, later[0])
	g.editToken(http.MethodDelete, joiner.Registration(later[1].h.Name, []string{later[1].h.PeerURL()}, g.Token))
	g.editToken(http.MethodPut, joiner.Registration("stale", []string{g.Lab.DeadURL()}, g.Token))
	g.end()
	if dump := g.Discovery.Dump(g.Token); !strings.Contains(dump, initialMember.h.PeerURL()) {
		t.Errorf("the token has lost an initial member: %s", dump)
	}

	if err := g.Discovery.TryStop(); err != nil {
		t.Fatal(err)
	}

	if r := g.nodes[0].command("maintain", "-v=0").Wait(); r.Code != 0 || r.Stderr != "" {
		t.Errorf("without the discovery service, maintain is not quiet: %s", r)
	}
}

// groupMinimum is the cluster size in the discovery token of a hostGroup.
const groupMinimum = 3

// hostGroup is an auto-scaling group of hosts without systemd. They run only while the test is in await or runFor.
type hostGroup struct {
	*scenario.Scenario
	version   string
	deadAfter time.Duration
	nodes     []*node
	leaving   map[*node]*cluster.Running // hosts that are powering off, each with its running leave command
	killed    time.Time                  // when a host last vanished without leaving
	timer     maintainTimer
	load      *scenario.Load
}

// newHostGroup returns a group whose hosts have bootstrapped a cluster, with a client that writes.
func newHostGroup(t *testing.T, version string, deadAfter time.Duration) *hostGroup {
	t.Helper()
	g := &hostGroup{Scenario: scenario.New(t, groupMinimum), version: version, deadAfter: deadAfter, leaving: map[*node]*cluster.Running{}}
	g.launch(groupMinimum)
	g.settle()
	g.load = g.StartLoad(hostsOfNodes(g.nodes))
	return g
}

// hostFlags lets hosts join as learners, as they do under systemd.
func (g *hostGroup) hostFlags() []string {
	return []string{"--group", "--learner=always", "--timeout=30s", "--dead-after=" + g.deadAfter.String()}
}

func (g *hostGroup) launch(n int) (fresh []*node) {
	for _, h := range g.Lab.Hosts(n, g.version) {
		fresh = append(fresh, &node{s: g.Scenario, h: h, flags: g.hostFlags})
	}
	g.setNodes(append(g.nodes, fresh...))
	return fresh
}

func (g *hostGroup) setNodes(nodes []*node) {
	g.nodes = nodes
	if g.load != nil {
		g.load.Use(hostsOfNodes(nodes))
	}
}

func (g *hostGroup) kill(nodes ...*node) {
	for _, m := range nodes {
		g.retire(m, (*cluster.Process).TryKill)
		g.destroy(m)
		g.killed = time.Now()
	}
}

// retire takes a host out of the group, and stops all of its processes except etcd.
func (g *hostGroup) retire(m *node, stop func(*cluster.Process) error) {
	g.setNodes(filter.Drop(g.nodes, func(other *node) bool { return other == m }))
	runs := []*cluster.Running{m.run, m.promotion}
	if g.timer.on == m {
		runs, g.timer.run = append(runs, g.timer.run), nil
	}
	for _, run := range runs {
		if run != nil {
			_ = stop(run.Process) // it may have exited
		}
	}
}

func (g *hostGroup) destroy(m *node) {
	g.Helper()
	_ = m.h.Etcd().TryKill() // a removed etcd exits by itself
	if err := os.RemoveAll(m.h.DataDir); err != nil {
		g.Fatal(err)
	}
}

// step does what the units and timers of the hosts would do.
func (g *hostGroup) step() {
	g.Helper()
	for _, m := range g.nodes {
		if m.step(); m.repairs {
			g.Fatalf("a host needs an operator: %s", m)
		}
	}

	g.timer.step(g.nodes)
	for m, leave := range g.leaving {
		if leave.Running() {
			continue
		}
		if r := leave.Wait(); r.Code != 0 {
			g.Logf("%s powers off as a member: %s", m.h.Name, endOf(r.Stderr))
			g.killed = time.Now()
		}
		g.destroy(m)
		delete(g.leaving, m)
	}
}

func (g *hostGroup) runFor(d time.Duration) {
	g.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); <-tick.C {
		g.step()
	}
}

// groupTimeout is longer than the expiry of an abandoned membership lock and an eviction take together.
const groupTimeout = 5 * time.Minute

func (g *hostGroup) await(what string, check func() error) {
	g.Helper()
	end := time.Now().Add(groupTimeout)
	for err := check(); err != nil; err = check() {
		if time.Now().After(end) {
			g.Fatalf("waiting for %s: %v\n%s", what, err, g.nodes)
		}
		g.runFor(500 * time.Millisecond)
	}
}

func (g *hostGroup) running() []*node {
	return filter.Keep(g.nodes, func(m *node) bool { return m.h.Running() })
}

// voters returns the hosts that run a voter, and the number of voters in the member list. Without a
// quorum, it returns none.
func (g *hostGroup) voters() (voters []*node, listed int) {
	for _, asked := range g.running() {
		ctx, cancel := context.WithTimeout(g.Context(), time.Second)
		_, _, noQuorum := asked.h.TryGet(ctx, "any")
		list, err := asked.h.TryMembership(ctx)
		cancel()
		if noQuorum != nil || err != nil {
			continue
		}
		return slices.DeleteFunc(g.running(), func(m *node) bool {
			member, found := list.Of(m.h)
			return !found || member.Learner
		}), len(list.Members) - scenario.CountLearners(list.Members)
	}

	return nil, 0
}

// settle waits until the members are exactly the hosts of the group, and all are healthy voters.
func (g *hostGroup) settle() {
	g.Helper()
	g.await("the members to match the group", func() error {
		if running := len(g.running()); running < len(g.nodes) || len(g.leaving) > 0 {
			return fmt.Errorf("%d of %d hosts run etcd, and %d are leaving", running, len(g.nodes), len(g.leaving))
		}
		if voters, listed := g.voters(); len(voters) != len(g.nodes) || listed != len(g.nodes) {
			return fmt.Errorf("%d of %d hosts are voters, and the cluster has %d", len(voters), len(g.nodes), listed)
		}
		ctx, cancel := context.WithTimeout(g.Context(), 5*time.Second)
		defer cancel()
		return cluster.CheckHealthy(ctx, len(g.nodes), hostsOfNodes(g.nodes)...)
	})
}

// end checks the cluster, the token and the client's history.
func (g *hostGroup) end() {
	g.Helper()
	g.settle()
	g.await("the token to be up to date", g.checkToken)
	g.load.Verify(hostsOfNodes(g.nodes)...)
}

// checkToken checks that each member has a registration, and that all other registrations belong to initial members.
func (g *hostGroup) checkToken() error {
	var token struct {
		Entries []struct {
			InitialMember bool `json:"founder"`
			State         string
		}
	}
	r := g.Lab.Elastic("discovery", "show", "-o=json", "--discovery="+g.Token)
	if err := json.Unmarshal([]byte(r.Stdout), &token); err != nil {
		return fmt.Errorf("%w: %s", err, r)
	}

	members := 0
	for _, e := range token.Entries {
		if e.State == "member" {
			members++
		} else if !e.InitialMember {
			return fmt.Errorf("a registration is stale: %s", r.Stdout)
		}
	}

	if members != len(g.nodes) {
		return fmt.Errorf("%d of %d members are registered: %s", members, len(g.nodes), r.Stdout)
	}

	return nil
}

// editToken writes or deletes a registration, as any holder of the token can.
func (g *hostGroup) editToken(method string, e joiner.Entry) {
	g.Helper()
	form := url.Values{"value": {e.Value}, "prevExist": {"false"}}.Encode()
	req, err := http.NewRequestWithContext(g.Context(), method, g.Token+"/"+e.Key, strings.NewReader(form))
	if err != nil {
		g.Fatal(err)
	}

	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		g.Fatal(err)
	}
	defer res.Body.Close()

	if res.StatusCode >= http.StatusMultipleChoices {
		g.Fatalf("%s %s: %s", method, e.Value, res.Status)
	}
}

func hostsOfNodes(nodes []*node) (hosts []*cluster.Host) {
	for _, m := range nodes {
		hosts = append(hosts, m.h)
	}
	return hosts
}
