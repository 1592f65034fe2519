package conformance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/testenv/simulator"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestSimulatorVerdicts checks real servers against the table of the simulator. Each version tests some of the rows,
// and the steps that lead to them. With ELASTIC_ETCD_ENUMERATE, each version tests all rows.
func TestSimulatorVerdicts(t *testing.T) {
	slots.Parallel(t)
	_, rows, err := simulator.Rows()
	if err != nil {
		t.Fatal(err)
	}

	rows = slices.DeleteFunc(rows, func(r simulator.Row) bool { return !playable(r) })
	for i, full := range etcds.Versions() {
		version, err := simulator.ParseVersion(full)
		if err != nil {
			t.Fatal(err)
		}
		walks := simulator.Walks(version, rows, func(r simulator.Row) bool { return sweeps() || shareOf(r) == i || showsReadTimeout(r) })
		for several := range slices.Chunk(walks, 4) {
			t.Run(full+"/"+lastLines(several), func(t *testing.T) {
				slots.Parallel(t)
				walkTogether(t, full, several)
			})
		}
	}
}

// walkTogether runs several walks at once, because they mostly wait for connections to
// age.
func walkTogether(t *testing.T, version string, walks []simulator.Walk) {
	var wg sync.WaitGroup
	for _, walk := range walks {
		wg.Go(func() {
			var log strings.Builder
			err := walkInTime(t, &log, version, walk)
			t.Logf("to line %d:\n%s", lastLine(walk), log.String())
			if err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
}

// walkInTime repeats a walk if the machine was too slow, because the results that are expected for new connections
// apply only for a short time.
func walkInTime(t *testing.T, log *strings.Builder, version string, walk simulator.Walk) error {
	for range 10 {
		late := false
		if err := cluster.Script(t.Context(), log, func(s cluster.T) { late = newReplay(scriptOfTest{s, t}, version).walk(walk) }); err != nil || !late {
			return err
		}
	}
	return fmt.Errorf("to line %d: the machine was too slow ten times", lastLine(walk))
}

// scriptOfTest lets the Lab of a script charge the slot of a test.
type scriptOfTest struct {
	cluster.T
	test *testing.T
}

func (s scriptOfTest) Name() string { return s.test.Name() }

func lastLines(walks []simulator.Walk) string {
	lines := make([]string, len(walks))
	for i, walk := range walks {
		lines[i] = fmt.Sprintf("line%d", lastLine(walk))
	}
	return strings.Join(lines, "+")
}

// sweeps reports whether the test runs all rows.
func sweeps() bool { return os.Getenv("ELASTIC_ETCD_ENUMERATE") != "" }

// playable reports whether the lab can perform all steps of a row. It cannot partition a host from the others.
func playable(r simulator.Row) bool {
	return !slices.ContainsFunc(r.Situation, func(s simulator.Step) bool { return s.Verb == "cut" })
}

// showsReadTimeout selects a row that every version tests, because patch releases have changed its verdict.
func showsReadTimeout(r simulator.Row) bool {
	last := r.Situation[len(r.Situation)-1]
	return last.Verb == "freeze" && last.N == 3 && r.Operation.String() == "remove 2"
}

// shareOf returns the index of the version that tests a row. Rows that do not apply to
// 2.3 go to another version.
func shareOf(r simulator.Row) int {
	i := r.Line % len(etcds.Versions())
	if full := etcds.Versions()[i]; etcds.Minor(full) == "2.3" {
		if v, _ := simulator.ParseVersion(full); r.Verdicts[v] == "-" {
			return i + 1
		}
	}
	return i
}

func lastLine(walk simulator.Walk) int {
	line := 0
	for _, m := range walk {
		if m.Line != 0 {
			line = m.Line
		}
	}
	return line
}

// replay repeats the steps of a simulated cluster on real servers.
type replay struct {
	cluster.T
	lab      *cluster.Lab
	version  string
	hosts    []*cluster.Host // by member number, from 0
	ids      []uint64
	sim      *simulator.Cluster
	links    map[[2]string]time.Time // when a connection between two hosts was first seen
	young    time.Time               // when connections may have been created; zero if all are old
	frozenAt time.Time               // of the last member that was frozen
}

func newReplay(t cluster.T, version string) *replay {
	return &replay{T: t, lab: cluster.New(t), version: version, links: map[[2]string]time.Time{}}
}

// walk does all steps. It stops early and returns true if the machine was too slow.
func (r *replay) walk(walk simulator.Walk) (late bool) {
	r.Helper()
	var after []simulator.Step
	for _, m := range walk {
		switch {
		case m.Rests():
			r.rest()
			r.young = time.Time{}
		case m.Step.Changes():
			got := r.ask(m.Step)
			if got != m.Verdict && !r.young.IsZero() && time.Since(r.young) >= simulator.HealthInterval {
				return true
			}
			if got != m.Verdict {
				r.Fatalf("line %d: after %s: %s is %q, want %q", m.Line, simulator.Steps(after), m.Step, got, m.Verdict)
			}
		default:
			r.young = time.Now()
			r.happens(m.Step)
		}
		if !m.Rests() {
			after = append(after, m.Step)
		}
	}

	return false
}

// happens applies an event to the real and to the simulated cluster.
func (r *replay) happens(s simulator.Step) {
	r.Helper()
	if s.Just = true; s.Verb == "found" {
		r.bootstrap(s)
		return
	}

	switch h := r.hosts[s.N-1]; s.Verb {
	case "kill":
		h.Kill()
	case "freeze":
		r.frozenAt = time.Now()
		h.Freeze()
	case "thaw":
		h.Thaw()
	case "start":
		r.start(h)
	default:
		r.Fatalf("unknown event: %s", s)
	}

	_ = r.sim.Play(s)
	if m := r.sim.Member(joiner.ID(s.N)); s.Verb == "start" && r.sim.HasQuorum() {
		r.settles(m) // etcd needs a moment to listen
	}
}

func (r *replay) bootstrap(s simulator.Step) {
	r.Helper()
	r.hosts = r.lab.Hosts(s.N, r.version)
	for _, h := range r.hosts {
		r.launch(h, "--initial-cluster="+cluster.InitialCluster(r.hosts...), "--initial-cluster-state=new")
	}

	r.lab.WaitHealthy(s.N, r.hosts...)
	leader := slices.Index(r.hosts, r.lab.WaitLeader(r.hosts...))
	r.hosts[0], r.hosts[leader] = r.hosts[leader], r.hosts[0]
	members := r.hosts[0].Membership()
	for _, h := range r.hosts {
		m, _ := members.Of(h)
		r.ids = append(r.ids, m.ID)
	}

	version, err := simulator.ParseVersion(r.version)
	if err != nil {
		r.Fatalf("%v", err)
	}

	r.sim = simulator.Found(version, s)
}

// launch starts etcd with strict checks, which are the default since 3.1.
func (r *replay) launch(h *cluster.Host, more ...string) {
	r.Helper()
	h.Start(append(append(h.IdentityFlags(), "--strict-reconfig-check"), more...)...)
}

// start restarts a host, or starts an added member for the first time.
func (r *replay) start(h *cluster.Host) {
	r.Helper()
	if h.Etcd() != nil {
		r.launch(h)
		return
	}
	var listed []*cluster.Host
	for i, h := range r.hosts {
		if r.sim.Member(joiner.ID(i+1)) != nil {
			listed = append(listed, h)
		}
	}
	r.launch(h, "--initial-cluster="+cluster.InitialCluster(listed...), "--initial-cluster-state=existing")
}

// host returns the real host of a simulated member.
func (r *replay) host(m *simulator.Member) *cluster.Host { return r.hosts[m.ID-1] }

// healthy returns the running members.
func (r *replay) healthy() (list []*simulator.Member) {
	for i := range r.sim.Members {
		if m := &r.sim.Members[i]; m.State == simulator.Healthy {
			list = append(list, m)
		}
	}
	return list
}

// rest advances the simulated time, and waits until the real cluster has reached the same state as the simulated one.
func (r *replay) rest() {
	r.Helper()
	for _, m := range r.healthy() {
		r.settles(m)
	}
	r.sim.Pass(simulator.HealthInterval)
	r.lab.WaitFor("the connections that are expected", func(ctx context.Context) error { return r.checkLinks(ctx) })
	if r.sim.HasQuorum() {
		r.sim.Elect(r.member(r.leader()))
	}
}

// settles waits until a member serves, or until it has no leader if there is no quorum.
func (r *replay) settles(m *simulator.Member) {
	r.Helper()
	h := r.host(m)
	if !r.sim.HasQuorum() {
		if m.Learner {
			return // a learner never campaigns, and reports its last leader until there is a new one
		}
		r.lab.WaitFor(h.Name+" to have no quorum", func(ctx context.Context) error { return r.noQuorum(ctx, h) })
		return
	}

	r.lab.WaitFor(h.Name+" to serve", func(ctx context.Context) error {
		status, err := h.TryStatus(ctx)
		switch {
		case err != nil:
			return err
		case status.Leader == 0:
			return errors.New("the member has no leader")
		case m.Learner:
			return nil // a learner serves no linearizable reads
		}
		_, _, err = h.TryGet(ctx, "key")
		return err
	})
}

// noQuorum returns an error while there is a quorum. A leader of etcd 2.3 stays leader
// without one, so there the test is a read that fails.
func (r *replay) noQuorum(ctx context.Context, h *cluster.Host) error {
	if r.isV2() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, _, err := h.TryGet(ctx, "key"); err == nil {
			return errors.New("the member serves reads")
		}
		return nil
	}

	status, err := h.TryStatus(ctx)
	if err == nil && status.Leader != 0 {
		err = fmt.Errorf("the leader is %x", status.Leader)
	}

	return err
}

func (r *replay) isV2() bool { return strings.HasPrefix(r.version, "2.") }

// leader returns the leader of the healthy voters.
func (r *replay) leader() *cluster.Host {
	r.Helper()
	var voters []*cluster.Host
	for _, m := range r.healthy() {
		if !m.Learner {
			voters = append(voters, r.host(m))
		}
	}
	return r.lab.WaitLeader(voters...)
}

func (r *replay) member(h *cluster.Host) joiner.ID {
	return joiner.ID(slices.Index(r.hosts, h) + 1)
}

// linkAge is slightly more than the connection age that etcd requires.
const linkAge = simulator.HealthInterval + 300*time.Millisecond

// checkLinks checks that the voters have the same connections as in the simulator, and
// that these are old enough. Etcd 2.3 neither reports nor uses them.
func (r *replay) checkLinks(ctx context.Context) error {
	if r.isV2() {
		return nil
	}

	if time.Since(r.frozenAt) < linkAge {
		return errors.New("the read timeout for the frozen member may not have expired")
	}

	for _, age := range r.links {
		if time.Since(age) < linkAge {
			return errors.New("a connection is too young")
		}
	}

	var errs []error
	for _, m := range r.healthy() {
		errs = append(errs, r.checkLinksOf(ctx, m))
	}

	return errors.Join(errs...)
}

func (r *replay) checkLinksOf(ctx context.Context, at *simulator.Member) error {
	active, err := activePeers(ctx, r.host(at))
	if err != nil {
		return err
	}
	var errs []error
	for i := range r.sim.Members {
		if m := &r.sim.Members[i]; m.ID != at.ID {
			errs = append(errs, r.noteLink(at, m, active[r.ids[m.ID-1]]))
		}
	}
	return errors.Join(errs...)
}

func (r *replay) noteLink(at, m *simulator.Member, active bool) error {
	link := [2]string{r.host(at).Name, r.host(m).Name}
	_, known := r.links[link]
	switch {
	case !active:
		delete(r.links, link)
	case !known:
		r.links[link] = time.Now()
		return fmt.Errorf("%s has just connected", link)
	}

	if want := r.sim.Active(at, m); want != active {
		return fmt.Errorf("%s is connected: %v, want %v", link, active, want)
	}

	return nil
}

var activePeer = regexp.MustCompile(`(?m)^etcd_network_active_peers\{.*Remote="([0-9a-f]+)"\} ([0-9]+)$`)

// activePeers returns the members that an etcd counts as connected.
func activePeers(ctx context.Context, h *cluster.Host) (map[uint64]bool, error) {
	text, err := scenario.HTTPGet(ctx, h.ClientURL()+"/metrics")
	if err != nil {
		return nil, err
	}

	active := map[uint64]bool{}
	for _, match := range activePeer.FindAllStringSubmatch(text, -1) {
		id, err := strconv.ParseUint(match[1], 16, 64)
		if err != nil {
			return nil, err
		}
		active[id] = match[2] != "0"
	}

	return active, nil
}

// ask requests a change from both the real and the simulated cluster, and returns the real cluster's answer.
// Afterwards, both must agree on the members and on whether there is a quorum.
func (r *replay) ask(s simulator.Step) string {
	r.Helper()
	at := r.asked(s)
	id, url := r.target(s)
	verdict := r.request(s, at, id, url)
	simulated := r.sim.Ask(s)
	went := verdict == "ok"
	if went && !r.sim.HasQuorum() {
		verdict = "ok lost"
	}

	r.Logf("%s: %s (simulated: %s)", s, verdict, simulated)
	if verdict != simulated {
		return verdict
	}

	if went {
		r.done()
	}

	r.sameMembers(s)
	return verdict
}

// asked returns the host that gets the request.
func (r *replay) asked(s simulator.Step) *cluster.Host {
	switch {
	case s.Via != 0:
		return r.hosts[s.Via-1]
	case r.sim.Leader != 0:
		return r.hosts[r.sim.Leader-1]
	}

	for _, m := range r.healthy() {
		if !m.Learner {
			return r.host(m)
		}
	}

	r.Fatalf("no host for the request: %s", s)
	return nil
}

// target returns the member ID and the URL of a change.
func (r *replay) target(s simulator.Step) (id uint64, url string) {
	id = 1 // an unknown ID
	if 0 < s.N && s.N <= len(r.ids) {
		id = r.ids[s.N-1]
	}
	known := s.URL
	if s.Verb == "add" {
		known = s.N
	}
	if known != 0 {
		return id, r.hosts[known-1].PeerURL()
	}
	return id, ""
}

// patience returns how long to wait for an answer. Without a quorum, no answer will come.
func (r *replay) patience() time.Duration {
	if r.sim.HasQuorum() {
		return 20 * time.Second
	}
	return 2 * time.Second
}

func (r *replay) request(s simulator.Step, at *cluster.Host, id uint64, url string) string {
	r.Helper()
	if url == "" && (s.Verb == "add" || s.Verb == "update") {
		fresh := r.lab.Host(r.version)
		url = fresh.PeerURL()
		if s.Verb == "add" {
			r.hosts = append(r.hosts, fresh)
			defer func() { r.hosts = r.hosts[:len(r.ids)] }()
		}
	}

	log := len(at.Log())
	ctx, cancel := context.WithTimeout(context.Background(), r.patience())
	defer cancel()
	added, err := r.call(ctx, s, at, id, url)
	verdict := verdictOf(err, at.Log()[log:])
	if s.Verb == "add" && verdict == "ok" {
		r.ids = append(r.ids, added)
	}

	return verdict
}

// call sends a single request. It does not use the harness's clients, because they retry.
func (r *replay) call(ctx context.Context, s simulator.Step, at *cluster.Host, id uint64, url string) (added uint64, err error) {
	if r.isV2() {
		return callV2(ctx, s, at, id, url)
	}

	c := at.Client()
	switch {
	case s.Verb == "add" && s.What == "learner":
		return at.TryAddLearner(ctx, url)
	case s.Verb == "add":
		return at.TryAdd(ctx, url)
	case s.Verb == "remove":
		_, err = c.MemberRemove(ctx, id)
	case s.Verb == "promote":
		_, err = c.MemberPromote(ctx, id)
	case s.Verb == "update":
		_, err = c.MemberUpdate(ctx, id, []string{url})
	}

	return 0, err
}

func callV2(ctx context.Context, s simulator.Step, at *cluster.Host, id uint64, url string) (uint64, error) {
	switch s.Verb {
	case "add":
		return at.TryAdd(ctx, url)
	case "remove":
		err := at.TryRemove(ctx, id)
		if err != nil && s.Via == s.N && strings.Contains(err.Error(), "500 Internal Server Error") {
			err = nil // an etcd that removes itself may exit before it answers; sameMembers checks the effect
		}
		return 0, err
	}

	body := fmt.Sprintf(`{"peerURLs":[%q]}`, url)
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, fmt.Sprintf("%s/v2/members/%x", at.ClientURL(), id), strings.NewReader(body))
	if err != nil {
		return 0, err
	}

	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	if err == nil && res.StatusCode != http.StatusNoContent {
		err = errors.New(res.Status)
	}

	return 0, err
}

// verdictOf classifies an answer. Etcd 2.3 writes the reason for a refusal only to its
// log. A member that removed itself answers "server stopped".
func verdictOf(err error, log string) string {
	switch {
	case err == nil, strings.Contains(err.Error(), "server stopped"):
		return "ok"
	case strings.Contains(err.Error(), "500 Internal") && strings.Contains(log, "Reject "):
		return "few"
	}
	for _, a := range scenario.EtcdAnswers {
		if strings.Contains(err.Error(), a.Words) {
			return a.Verdict
		}
	}
	return err.Error()
}

// done waits until the cluster has settled after a change, with or without a quorum.
func (r *replay) done() {
	r.Helper()
	for _, m := range r.healthy() {
		r.settles(m)
	}
	if r.sim.HasQuorum() {
		r.sim.Elect(r.member(r.leader()))
	}
}

// sameMembers compares the member lists of the real members with the simulated one.
func (r *replay) sameMembers(s simulator.Step) {
	r.Helper()
	want := r.simulated()
	for _, m := range r.healthy() {
		h := r.host(m)
		r.lab.WaitFor(fmt.Sprintf("%s to list the members after %s", h.Name, s), func(ctx context.Context) error {
			text, err := scenario.HTTPGet(ctx, h.PeerURL()+"/members")
			if err != nil {
				return err
			}

			var list []struct {
				ID        uint64 `json:"id"`
				IsLearner bool   `json:"isLearner"`
			}
			err = json.Unmarshal([]byte(text), &list)
			got := map[uint64]bool{}
			for _, m := range list {
				got[m.ID] = m.IsLearner
			}

			return errors.Join(err, differs("members", fmt.Sprint(got), fmt.Sprint(want)))
		})
	}
}

// simulated returns the real IDs of the simulated members. The value reports whether
// the member is a learner.
func (r *replay) simulated() map[uint64]bool {
	list := map[uint64]bool{}
	for _, m := range r.sim.Members {
		list[r.ids[m.ID-1]] = m.Learner
	}
	return list
}

// TestSimulatorRandom compares simulator and servers in random sequences of steps. By
// default it runs the same two sequences, so that a failure points to a code change.
// ELASTIC_ETCD_ENUMERATE runs new ones. ELASTIC_ETCD_SEED repeats one.
func TestSimulatorRandom(t *testing.T) {
	slots.Parallel(t)
	seed, sequences := uint64(1796145698114847107), 2
	if sweeps() {
		seed, sequences = uint64(time.Now().UnixNano()), 24
	}

	if s := os.Getenv("ELASTIC_ETCD_SEED"); s != "" {
		seed, _ = strconv.ParseUint(s, 10, 64)
	}

	for i := range uint64(sequences) {
		t.Run(fmt.Sprintf("ELASTIC_ETCD_SEED=%d", seed+i), func(t *testing.T) {
			slots.Parallel(t)
			rnd := rand.New(rand.NewPCG(seed+i, 0))
			versions := etcds.Versions()
			r := newReplay(t, versions[rnd.IntN(len(versions))])
			r.random(rnd, 6)
		})
	}
}

func (r *replay) random(rnd *rand.Rand, length int) {
	r.Helper()
	r.happens(simulator.Step{Verb: "found", N: 1 + rnd.IntN(4)})
	r.Logf("etcd %s, %d members", r.version, len(r.hosts))
	r.rest()
	for range length {
		s, found := r.sim.RandomStep(rnd)
		if !found {
			return
		}
		if !s.Changes() {
			r.Logf("%s", s)
			r.happens(s)
		} else if want, got := r.sim.Clone().Ask(s), r.ask(s); want != got {
			r.Fatalf("%s is %q, simulated %q", s, got, want)
		}

		r.rest()
	}
}
