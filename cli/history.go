package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/history"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	rootHistory = "/var/lib/elastic-etcd/history" // only root can write there
	noHistory   = "no"
)

// keptIn returns the directory that -history-dir selects, "" = keep nothing. Other users
// than root have no history by default: the home of an etcd user is often its data dir.
func keptIn(dir string) string {
	if dir == noHistory || dir == rootHistory && os.Geteuid() != 0 {
		return ""
	}
	return dir
}

// The parts of the history. A host that is refused every few seconds must not push out
// why a member was removed.
const (
	changes = "changes" // steps that change a membership or move data
	ends    = "ends"    // the last decision of each run
)

// ring returns a part of the history. Each write looks at the sizes of all files, and a
// join writes seven times.
func ring(dir, part string) history.Ring {
	return history.Ring{Dir: filepath.Join(dir, part), Files: 60, Bytes: maxObservation}
}

// record is a decision in the history. It has the keys of plan -o json.
type record struct {
	Time    time.Time    `json:"time,omitzero"`
	Run     time.Time    `json:"run,omitzero"` // start of the run
	Version string       `json:"elastic_etcd,omitempty"`
	Rules   joiner.Rules `json:"rules,omitempty"` // "" = the JSON of plan
	report
	Result *result `json:"result,omitempty"` // of a step; nil = the run ended before
}

// result is how a step ended.
type result struct {
	Time  time.Time `json:"time"`
	Error string    `json:"error,omitempty"` // "" = it was done
}

// decision returns the first plan, with what it rests on.
func (r record) decision() joiner.Decision {
	return joiner.Decision{Rules: r.Rules, Policy: r.Policy, Observation: r.Observation, Plan: r.Plans[0]}
}

// maxObservation bounds an observation file, and each part of the history, in bytes.
// maxObjects bounds the memory that a forged file takes: {} may be a whole member.
const (
	maxObservation = 4 << 20
	maxObjects     = 100_000
)

// readRecord reads a decision of the history, or the JSON of plan.
func readRecord(path string) (record, error) {
	var r record
	f, err := os.Open(path)
	if err != nil {
		return r, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxObservation+1))
	if err != nil {
		return r, err
	}
	if len(text) > maxObservation || bytes.Count(text, []byte("{")) > maxObjects {
		return r, fmt.Errorf("%s is too large for an observation", path)
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("%s is not JSON of elastic-etcd plan -o json: %w", path, err)
	}
	if r.Policy.Name == "" || len(r.Plans) == 0 {
		return r, fmt.Errorf("%s has no policy or no plan: give a file that elastic-etcd plan -o json printed", path)
	}
	return r, nil
}

// recorder keeps the decisions of a run. It never delays or fails one.
type recorder struct {
	dir     string // "" = keep nothing
	version string // of elastic-etcd
	started time.Time
	log     *logrus.Logger
	last    joiner.Decision
	change  keptFile      // the last change
	written chan struct{} // closed after the last write; nil = there was none
	warned  sync.Once
}

// keptFile is a decision with its place in the history.
type keptFile struct {
	in   history.Ring
	name string // "" = the decision is not kept
	record
}

func newRecorder(dir, version string, log *logrus.Logger) *recorder {
	return &recorder{dir: keptIn(dir), version: version, started: time.Now(), log: log}
}

// decided notes what the next plans rest on.
func (r *recorder) decided(d joiner.Decision) {
	if r != nil {
		r.last = d
	}
}

// keep writes a plan with what the last decision rested on, and returns the path.
func (r *recorder) keep(part string, plan joiner.Plan) (path string) {
	if r == nil || r.dir == "" || r.last.Rules == "" { // the run ended before it decided
		return ""
	}
	now, d := time.Now(), r.last
	d.Plan = plan
	d = d.Discreet()
	f := keptFile{in: ring(r.dir, part), name: history.Name(now, label(plan))}
	f.record = record{Time: now.UTC(), Run: r.started.UTC(), Version: r.version, Rules: d.Rules, report: newReport(d.Policy, d.Observation, []joiner.Plan{d.Plan})}
	if part == changes {
		r.change = f
	}
	return r.write(f)
}

// ended adds to the last change how it ended. A change is written before that too, as the
// run may be killed during it.
func (r *recorder) ended(err error) {
	if r == nil || r.change.name == "" {
		return
	}
	f := r.change
	f.Result = &result{Time: time.Now().UTC()}
	if err != nil {
		f.Result.Error = err.Error()
	}
	r.change = keptFile{}
	r.write(f)
}

// write writes one file after the other. A disk may hang, so it does not wait for them.
func (r *recorder) write(f keptFile) (path string) {
	var text bytes.Buffer
	if err := format.WriteJSON(&text, f.record); err != nil {
		r.warn(err)
		return ""
	}
	before, written := r.written, make(chan struct{})
	r.written = written
	go func() {
		defer close(written)
		if before != nil {
			<-before
		}
		r.warn(f.in.Keep(f.name, text.Bytes()))
	}()
	return filepath.Join(f.in.Dir, f.name)
}

// label names what a plan does.
func label(plan joiner.Plan) string {
	text := string(plan.Step) + "-" + string(plan.Reason)
	if plan.Member != nil {
		text += "-" + plan.Member.ID.String()
	}
	return text
}

// warn logs the first failure.
func (r *recorder) warn(err error) {
	if err != nil {
		r.warned.Do(func() {
			r.log.Warnf("elastic-etcd explain will not show this run: %v (-history-dir=%s keeps no history)", err, noHistory)
		})
	}
}

// writeTime is how long the end of a run waits for the history.
const writeTime = time.Second

func (r *recorder) close() {
	if r == nil || r.written == nil {
		return
	}
	select {
	case <-r.written:
	case <-time.After(writeTime):
	}
}
