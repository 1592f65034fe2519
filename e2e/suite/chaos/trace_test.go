package chaos

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/internal/testenv/simulator"
	"github.com/sttts/elastic-etcd/joiner"
)

// observer records when each host's etcd is running.
type observer struct {
	begun   time.Time
	servers map[*node][]simulator.Server
}

func newObserver() *observer {
	return &observer{begun: time.Now(), servers: map[*node][]simulator.Server{}}
}

func (o *observer) record(nodes []*node) {
	now := o.at(time.Now())
	for _, m := range nodes {
		state := "up"
		switch {
		case !m.h.Running():
			state = "down"
		case m.faulty:
			state = "unsure"
		}
		list := o.servers[m]
		if n := len(list); n > 0 && list[n-1].State == state {
			list[n-1].To = now
			continue
		}
		o.servers[m] = append(list, simulator.Server{From: now, To: now, State: state})
	}
}

// at returns the time since the start of the round, modulo one hour. A round lasts less than an hour, so the result is
// also correct for a time that was read from one of the wrongClocks.
func (o *observer) at(t time.Time) time.Duration {
	since := t.Sub(o.begun)
	return ((since%time.Hour + time.Hour) % time.Hour).Truncate(time.Millisecond)
}

// conforms checks that the simulator can reproduce what the hosts and the etcds did in this round. If it cannot, either
// the simulator, the trace or elastic-etcd is wrong. The trace that it prints can be copied to a test of the simulator.
func (c *chaos) conforms(end *cluster.Host) {
	c.Helper()
	c.record(c.nodes)
	w := &tracer{observer: c.observer, hosts: map[string]int{}, members: map[joiner.ID]int{}}
	if err := w.write(c.nodes); err != nil {
		c.Fatal(err)
	}
	s := simulator.Span{From: c.at(time.Now()), To: simulator.Forever}
	w.Lists = append(w.Lists, simulator.MemberList{Span: s, Members: w.list(membersAt(end))})
	if err := w.Check(); err != nil {
		c.Fatalf("the simulator cannot do what happened:\n%v\n\nhosts: %v\n%s", err, w.hosts, w.Trace)
	}
	c.Logf("the simulator can do what happened: %d changes, %d calls and %d lists of members", len(w.Log), len(w.Calls), len(w.Lists))
}

func membersAt(h *cluster.Host) (list []joiner.Member) {
	for _, m := range h.Members() {
		list = append(list, joiner.Member{ID: joiner.ID(m.ID), ClientURLs: m.ClientURLs, Learner: m.Learner})
	}
	return list
}

// tracer writes the trace of a round.
type tracer struct {
	simulator.Trace
	*observer
	hosts   map[string]int // by peer URL
	members map[joiner.ID]int
	added   int
}

func (w *tracer) write(nodes []*node) (err error) {
	if w.Version, err = simulator.ParseVersion(nodes[0].h.Version); err != nil {
		return err
	}

	if err := w.readLogs(nodes); err != nil {
		return err
	}

	for _, m := range nodes {
		host := w.host(m.h.AdvertisedURL())
		for _, s := range w.servers[m] {
			s.Host = host
			w.Servers = append(w.Servers, s)
		}
		if err := w.readHistory(host, m.h); err != nil {
			return err
		}
	}

	slices.SortFunc(w.Calls, func(a, b simulator.Call) int { return cmp.Compare(a.From, b.From) })
	slices.SortFunc(w.Lists, func(a, b simulator.MemberList) int { return cmp.Compare(a.To, b.To) })
	return nil
}

func (w *tracer) host(peerURL string) int {
	if w.hosts[peerURL] == 0 {
		w.hosts[peerURL] = len(w.hosts) + 1
	}
	return w.hosts[peerURL]
}

// readLogs reads the membership changes from the raft logs of all hosts. A log ends early if its member was removed or
// its disk was lost.
func (w *tracer) readLogs(nodes []*node) error {
	entries := map[uint64]raftlog.Change{}
	for _, m := range nodes {
		dirs, _ := filepath.Glob(m.h.DataDir + "*/member*/wal") // including lost and archived data
		for _, dir := range dirs {
			if err := readLog(dir, entries); err != nil {
				return fmt.Errorf("read %s: %w", dir, err)
			}
		}
	}

	for _, index := range slices.Sorted(maps.Keys(entries)) {
		change, err := w.change(entries[index])
		if err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		if change.Verb == "found" && len(w.Log) > 0 {
			w.Log[0].N++
			continue
		}
		w.Log = append(w.Log, change)
	}

	return nil
}

func readLog(dir string, entries map[uint64]raftlog.Change) error {
	files, _ := filepath.Glob(dir + "/*.wal")
	var segments []raftlog.Segment
	for _, file := range files {
		number, first, _ := raftlog.ParseName(filepath.Base(file))
		segments = append(segments, raftlog.Segment{Number: number, First: first, Open: func() (io.ReadCloser, int64, error) {
			text, err := os.ReadFile(file)
			return io.NopCloser(strings.NewReader(string(text))), int64(len(text)), err
		}})
	}

	l, err := raftlog.Read(segments, raftlog.Etcd35, 1<<30)
	if err != nil {
		return err
	}

	committed, _, _ := l.Changes(0)
	for _, c := range committed {
		if other, known := entries[c.Index]; known && fmt.Sprint(other) != fmt.Sprint(c) {
			return fmt.Errorf("entry %d is %v, and %v in the log of another member", c.Index, c, other)
		}
		entries[c.Index] = c
	}

	return nil
}

// change translates an entry of the raft log.
func (w *tracer) change(c raftlog.Change) (change simulator.Change, err error) {
	var m struct {
		Name      string
		PeerURLs  []string
		IsPromote bool
	}
	if len(c.JSON) > 0 {
		err = json.Unmarshal(c.JSON, &m)
	}

	id := joiner.ID(c.Member)
	adds := (c.Kind == raftlog.AddMember || c.Kind == raftlog.AddLearner) && !m.IsPromote
	if adds {
		w.added++
		w.members[id] = w.added
	}

	switch {
	case adds && m.Name != "":
		w.host(m.PeerURLs[0])
		return simulator.Change{Verb: "found", N: 1}, err
	case adds && c.Kind == raftlog.AddMember:
		return simulator.Change{Verb: "add voter", Host: w.host(m.PeerURLs[0])}, err
	case adds:
		return simulator.Change{Verb: "add learner", Host: w.host(m.PeerURLs[0])}, err
	case m.IsPromote:
		return simulator.Change{Verb: "promote", N: w.members[id]}, err
	case c.Kind == raftlog.RemoveMember:
		return simulator.Change{Verb: "remove", N: w.members[id]}, err
	case c.Kind == raftlog.UpdateMember:
		return simulator.Change{Verb: "update", N: w.members[id], Host: w.host(m.PeerURLs[0])}, err
	}

	return simulator.Change{Verb: "publish", N: w.members[id]}, err
}

// decision is the content of one file in a host's history.
type decision struct {
	Time, Run   time.Time
	Observation joiner.Observation
	Plans       []joiner.Plan
	Result      *struct {
		Time  time.Time
		Error string
	}
}

func (w *tracer) readHistory(host int, h *cluster.Host) error {
	files, _ := filepath.Glob(h.Dir() + "/history/*/*.json")
	var decisions []decision
	for _, file := range files {
		// maintain keeps its own records in these directories, which hold no decisions.
		if dir := filepath.Base(filepath.Dir(file)); slices.Contains([]string{"hashes", "keys", "starts", "vitals"}, dir) {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		var d decision
		if err := json.Unmarshal(text, &d); err != nil {
			return fmt.Errorf("read %s: %w", file, err)
		}
		decisions = append(decisions, d)
	}

	// The file names depend on the host's clock.
	slices.SortStableFunc(decisions, func(a, b decision) int { return cmp.Compare(w.at(a.Time), w.at(b.Time)) })
	for _, d := range decisions {
		w.addLists(host, d)
		w.addCall(host, d)
	}

	return nil
}

func (w *tracer) addLists(host int, d decision) {
	for _, c := range d.Observation.Clusters {
		if slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return m.Health.QuorumConfirmed }) {
			s := simulator.Span{From: w.at(d.Run), To: w.at(d.Time)}
			w.Lists = append(w.Lists, simulator.MemberList{Host: host, Span: s, Members: w.list(c.Members)})
		}
	}
}

func (w *tracer) list(members []joiner.Member) (list []string) {
	members = slices.SortedFunc(slices.Values(members), func(a, b joiner.Member) int { return w.members[a.ID] - w.members[b.ID] })
	for _, m := range members {
		text := fmt.Sprint(w.members[m.ID])
		if m.Learner {
			text += "l"
		}
		if !m.Started() {
			text += "*"
		}
		list = append(list, text)
	}
	return list
}

// addCall adds a membership change that a host requested. If there were many attempts in a row, the history has only
// the first and the last.
func (w *tracer) addCall(host int, d decision) {
	call := simulator.Call{Host: host, From: w.at(d.Time), To: simulator.Forever, Answer: "unknown"}
	if call.Change = w.asked(host, d.Plans[0]); call.Verb == "" {
		return
	}

	if n := len(w.Calls); n > 0 && w.Calls[n-1].Host == host && w.Calls[n-1].Change == call.Change {
		between := simulator.Span{From: w.Calls[n-1].From, To: call.From}
		w.Calls = append(w.Calls, simulator.Call{Host: host, Span: between, Change: call.Change, Answer: "unknown"})
	}

	call.Seen = w.numbers(d.Plans[0].Seen)
	if i := d.Plans[0].Lock; i != nil {
		call.Lock = i.Revision
	}

	if d.Result != nil {
		call.To, call.Answer = w.at(d.Result.Time), answerOf(d.Result.Error)
	}

	w.Calls = append(w.Calls, call)
}

// asked returns the membership change that a plan requests, or the zero Change if it requests none.
func (w *tracer) asked(host int, plan joiner.Plan) simulator.Change {
	switch plan.Step {
	case joiner.StepAdd:
		if plan.Learner {
			return simulator.Change{Verb: "add learner", Host: host}
		}
		return simulator.Change{Verb: "add voter", Host: host}
	case joiner.StepRemove, joiner.StepPromote:
		return simulator.Change{Verb: string(plan.Step), N: w.members[plan.Member.ID]}
	case joiner.StepUpdate:
		return simulator.Change{Verb: "update", N: w.members[plan.Member.ID], Host: host}
	}
	return simulator.Change{}
}

func (w *tracer) numbers(ids []joiner.ID) (list []int) {
	for _, id := range ids {
		list = append(list, w.members[id])
	}
	slices.Sort(list)
	return list
}

// answerOf extracts etcd's answer from the result of a step.
func answerOf(result string) string {
	if result == "" {
		return "ok"
	}
	if !strings.Contains(result, ": at http") { // if a server refused the request, the error names that server
		return "unasked"
	}
	for _, a := range scenario.EtcdAnswers {
		if a.Verdict != "timeout" && strings.Contains(result, a.Words) {
			return a.Verdict
		}
	}
	return "unknown"
}
