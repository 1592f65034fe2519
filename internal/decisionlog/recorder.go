package decisionlog

import (
	"bytes"
	"path/filepath"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/history"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Recorder keeps the decisions of a run. It never delays or fails one.
type Recorder struct {
	Dir     string // "" = keep nothing
	version string // of elastic-etcd
	Started time.Time
	Log     *logrus.Logger
	last    joiner.Decision
	change  keptFile      // the last change
	written chan struct{} // closed after the last write; nil = there was none
	warned  sync.Once
}

// keptFile is a decision with its place in the history.
type keptFile struct {
	in   history.Ring
	name string // "" = the decision is not kept
	Record
}

func NewRecorder(dir, version string, log *logrus.Logger) *Recorder {
	return &Recorder{Dir: Dir(dir), version: version, Started: time.Now(), Log: log}
}

// Decided notes what the next plans rest on.
func (r *Recorder) Decided(d joiner.Decision) {
	if r != nil {
		r.last = d
	}
}

// Keep writes a plan with what the last decision rested on, and returns the path.
func (r *Recorder) Keep(part string, plan joiner.Plan) (path string) {
	if r == nil || r.Dir == "" || r.last.Rules == "" { // the run ended before it decided
		return ""
	}
	now, d := time.Now(), r.last
	d.Plan = plan
	d = d.Discreet()
	f := keptFile{in: ring(r.Dir, part), name: history.Name(now, label(plan))}
	f.Record = Record{Time: now.UTC(), Run: r.Started.UTC(), Version: r.version, Rules: d.Rules, Report: NewReport(d.Policy, d.Observation, []joiner.Plan{d.Plan})}
	if part == Changes {
		r.change = f
	}
	return r.write(f)
}

// Ended adds to the last change how it ended. A change is written before that too, as the
// run may be killed during it.
func (r *Recorder) Ended(err error) {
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
func (r *Recorder) write(f keptFile) (path string) {
	var text bytes.Buffer
	if err := format.WriteJSON(&text, f.Record); err != nil {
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
func (r *Recorder) warn(err error) {
	if err != nil {
		r.warned.Do(func() {
			r.Log.Warnf("elastic-etcd explain will not show this run: %v (-history-dir=%s keeps no history)", err, Off)
		})
	}
}

// writeTime is how long the end of a run waits for the history.
const writeTime = time.Second

func (r *Recorder) Close() {
	if r == nil || r.written == nil {
		return
	}
	select {
	case <-r.written:
	case <-time.After(writeTime):
	}
}
