package outages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// patient is a cluster with a writer at each member. doctor runs on the witness, which is the last host.
type patient struct {
	*scenario.Scenario
	net                    *cluster.Net
	hosts                  []*cluster.Host
	victim, other, witness *cluster.Host // other is the leader if the victim is not
	group                  cluster.Cgroup

	writers *memberWriters
	faults  []injectedFault
	busy    map[*cluster.Host]*sync.Mutex // held while a host's timer runs maintain, and while the host is paused or off
}

type hostSetup struct {
	realDisk bool
	flags    []string // of etcd
}

// throughPipe runs etcd with a pipe as its output, so that maintain finds no log to read. etcd keeps the
// process ID, and the test still gets the log.
var throughPipe = []string{"bash", "-c", `exec "$@" > >(exec cat) 2>&1`, "bash"}

// newPatient bootstraps the cluster. If logged is set, the standard error of each etcd is a file to which all
// its starts append.
func newPatient(t *testing.T, version string, size int, logged bool, setupOf func(host int) hostSetup) *patient {
	if !logged {
		needProgram("bash")(t)
	}

	s, n := scenario.NewWithNetwork(t, size)
	hosts := s.Lab.Hosts(size, version)
	p := &patient{Scenario: s, net: n, hosts: hosts, victim: hosts[0], other: hosts[1], witness: hosts[size-1], busy: map[*cluster.Host]*sync.Mutex{}}
	for i, h := range hosts {
		p.busy[h] = &sync.Mutex{}
		setup := setupOf(i)
		if setup.realDisk {
			n.Disk(h)
		} else {
			n.MemoryDisk(h)
		}
		if !logged {
			h.Wrapper = throughPipe
		}
		h.Start(slices.Concat(h.IdentityFlags(), setup.flags, []string{"--initial-cluster=" + cluster.InitialCluster(hosts...)})...)
	}

	s.Lab.WaitHealthy(size, hosts...)
	return p
}

func (p *patient) lead(h *cluster.Host) {
	own, _ := h.Membership().Of(h)
	p.Lab.WaitFor("the leadership of "+h.Name, func(context.Context) error {
		// Look up the leader each time, because a request that has timed out may still have transferred the leadership.
		leader := p.Lab.WaitLeader(p.hosts...).Client()
		ctx, cancel := context.WithTimeout(p.Context(), writeTimeout)
		defer cancel()
		_, err := leader.MoveLeader(ctx, own.ID)
		return err
	})
	p.Lab.WaitHealthy(len(p.hosts), p.hosts...)
}

// beginWatching starts the writers, and takes each host's first sample.
func (p *patient) beginWatching() {
	p.writers = startMemberWriters(p.T, p.net, p.hosts)
	for _, h := range slices.Backward(p.hosts) {
		// A sample without etcd's counters would hide what happens until the next one.
		p.Lab.WaitFor("a first sample on "+h.Name, func(context.Context) error {
			if err := os.RemoveAll(historyDir(h)); err != nil {
				return err
			}
			r := maintain(h)
			if state, err := readHistoryState(h); err != nil || state.Last.Etcd == nil {
				return errors.Join(fmt.Errorf("etcd has not answered: %s", r), err)
			}
			return nil
		})
	}
}

func maintain(h *cluster.Host) cluster.Result {
	return h.Elastic("maintain", "--hashes=no", "--defrag=no")
}

func historyDir(h *cluster.Host) string { return filepath.Join(h.Dir(), "history", "vitals") }

// historyState is what one run of maintain saves for the next.
type historyState struct {
	Last struct {
		Etcd    json.RawMessage
		NoSpace []string
	}
	Quiet, Unsent []json.RawMessage
	Open          json.RawMessage
}

func readHistoryState(h *cluster.Host) (state historyState, err error) {
	content, err := os.ReadFile(filepath.Join(historyDir(h), "state.json"))
	if err != nil {
		return state, err
	}
	err = json.Unmarshal(content, &state)
	return state, err
}

// maintainAll runs maintain once on each host, as the timers would. The witness goes first, because its report must not
// depend on the order of the runs. Exit codes are ignored, because other maintenance tasks may fail while a member is
// down.
func (p *patient) maintainAll() {
	for _, h := range slices.Backward(p.hosts) {
		maintain(h)
	}
}

// awaitUploads runs maintain again on each host whose upload has timed out, as its timer would. A full database accepts
// no uploads, and a host without a working etcd may reach no member.
func (p *patient) awaitUploads() {
	for _, h := range p.hosts {
		p.Lab.WaitFor("the upload of "+h.Name, func(context.Context) error {
			state, err := readHistoryState(h)
			canUpload := len(state.Last.NoSpace) == 0 && state.Last.Etcd != nil && state.Open == nil
			if err != nil || len(state.Unsent) == 0 || !canUpload {
				return err
			}
			return fmt.Errorf("%d samples were left: %s", len(state.Unsent), maintain(h))
		})
	}
}

// maintainTimer simulates elastic-etcd-maintain.timer. The interval is measured from the end of a run.
type maintainTimer struct {
	host            *cluster.Host
	first, interval time.Duration
}

// startTimers runs maintain until stop is called or the test ends. A run that is due while its host is paused
// or off takes place when the host returns.
func (p *patient) startTimers(timers []maintainTimer) (stop func()) {
	ctx, cancel := context.WithCancel(p.Context())
	var running sync.WaitGroup
	run := func(h *cluster.Host) {
		p.busy[h].Lock()
		defer p.busy[h].Unlock()
		if r := maintain(h); r.Code != 0 && r.Code != 75 {
			p.Errorf("the timer of %s has failed: %s", h.Name, r)
		}
	}

	for _, timer := range timers {
		running.Go(func() {
			for wait := timer.first; ; wait = timer.interval {
				select {
				case <-ctx.Done():
					return
				case <-time.After(wait):
					run(timer.host)
				}
			}
		})
	}

	stop = func() { cancel(); running.Wait() }
	p.Cleanup(stop)
	return stop
}

// examination is doctor's report, and what the writers had seen by then.
type examination struct {
	Outages           []reportedOutage
	Incidents, Upkeep []diagnosis

	result cluster.Result
	now    time.Time
	gaps   []period
}

type diagnosis struct {
	Time          time.Time
	Member, Cause string
	Peers         []string
}

// examine runs doctor. If the test fails, it logs the report and its evidence.
func (p *patient) examine() examination {
	p.awaitUploads()
	// doctor gives up after five seconds, and then says which part of the history it could not read.
	run := func() cluster.Result { return p.witness.Elastic("doctor", "-o", "json") }
	e := examination{result: p.RetryWhileUnsure(run, func(r cluster.Result) bool {
		history := scenario.ParseDoctor(p.T, r.Stdout).Memory
		return !history.Shared || !history.Recording
	})}

	e.now, e.gaps = time.Now(), p.writers.gaps()
	if err := json.Unmarshal([]byte(e.result.Stdout), &e); err != nil {
		p.Errorf("%v: %s", err, e.result)
	}

	spans := p.spans()
	p.Cleanup(func() {
		if p.Failed() {
			p.Logf("%s\nwhat the hosts have seen:\n%s", e.result, spans)
		}
	})

	return e
}

// examineAfterTwoRounds runs maintain twice on each host before it runs doctor, so that each host can publish its
// samples for the intervals in which the others have reported a problem.
func (p *patient) examineAfterTwoRounds() examination {
	p.maintainAll()
	p.maintainAll()
	return p.examine()
}

// score fails the test on a wrong length or a false outage. Whether a miss or a wrong cause is a failure is up
// to the caller.
func (p *patient) score(e examination) outageScore {
	for _, f := range p.faults {
		p.Logf("fault:  %v, %s on %v", f.period, f.cause, f.members)
	}

	for _, gap := range e.gaps {
		p.Logf("gap:    %v", gap)
	}

	for _, o := range e.Outages {
		p.Logf("outage: %v", o)
	}

	score := scoreOutages(e.Outages, e.gaps, p.faults)
	p.Logf("score:  %v", score)
	if score.wrongLengths > 0 || score.falseOutages > 0 {
		p.Error("doctor's outages contradict what the writers saw")
	}

	return score
}

// spans returns the health samples that doctor can read on the witness, one per line.
func (p *patient) spans() string {
	shared, err := p.witness.Client().Get(p.Context(), "_elastic-etcd/incidents/", clientv3.WithPrefix(), clientv3.WithSerializable())
	if err != nil {
		p.Fatal(err)
	}

	var lines []string
	add := func(span string) {
		if span != "" && !slices.Contains(lines, span) {
			lines = append(lines, span)
		}
	}

	for _, kv := range shared.Kvs {
		add(string(kv.Value))
	}

	kept, _ := os.ReadFile(filepath.Join(historyDir(p.witness), "spans.jsonl")) // a host that saw no trouble has none
	for line := range strings.SplitSeq(string(kept), "\n") {
		add(line)
	}

	own, err := readHistoryState(p.witness)
	if err != nil {
		p.Fatal(err)
	}

	for _, span := range append(slices.Concat(own.Quiet, own.Unsent), own.Open) {
		add(string(span))
	}

	return strings.Join(lines, "\n")
}

// truth returns the header of a recorded test case: a "truth:" line if there was exactly one fault, and otherwise a
// "fault:" line for each.
func (p *patient) truth() string {
	if len(p.faults) != 1 {
		return p.faultLines()
	}
	return fmt.Sprintf("truth: %s %s\n", p.faults[0].cause, strings.Join(p.faults[0].members, " "))
}

func (p *patient) faultLines() (lines string) {
	for _, f := range p.faults {
		lines += fmt.Sprintf("fault: %s %s %s %s\n", f.cause, recordedTime(f.from), recordedTime(f.to), strings.Join(f.members, " "))
	}
	return lines
}

func recordedTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// record saves a case for internal/rules/incident/testdata in the directory ELASTIC_ETCD_RECORD, if that is set.
func (p *patient) record(e examination, truth string) {
	dir := os.Getenv("ELASTIC_ETCD_RECORD")
	if dir == "" {
		return
	}

	text := truth
	for _, gap := range e.gaps {
		if gap.length() >= 2*time.Second {
			text += fmt.Sprintf("gap: %s %s\n", recordedTime(gap.from), recordedTime(gap.to))
		}
	}

	text += fmt.Sprintf("now: %s\n", recordedTime(e.now))
	for _, m := range p.witness.Members() {
		text += fmt.Sprintf("member: %x %s\n", m.ID, m.Name)
	}

	if err := os.WriteFile(filepath.Join(dir, path.Base(p.Name())+".txt"), []byte(text+p.spans()+"\n"), 0o644); err != nil {
		p.Fatal(err)
	}
}
