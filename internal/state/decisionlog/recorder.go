package decisionlog

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filering"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Recorder writes the decisions of one run to the history. It never delays a decision or makes it
// fail. A nil Recorder records nothing.
type Recorder struct {
	Dir     string         // empty if no history is kept
	Started time.Time      // the start of the run, by which explain groups decisions
	Log     *logrus.Logger // receives a warning if a write fails

	version string // of elastic-etcd
	last    joiner.Decision
	change  recordFile    // the record of the step that is in progress
	written chan struct{} // closed when the latest write has finished; nil before the first write
	warned  sync.Once
}

// recordFile is a record, together with its location in the history.
type recordFile struct {
	in   filering.Ring
	name string // empty if the decision is not recorded
	Record
}

// NewRecorder returns a Recorder for a run that starts now. The parameter dir is the value of --history-dir.
func NewRecorder(dir, version string, log *logrus.Logger) *Recorder {
	return &Recorder{Dir: statedir.HistoryDir(dir), version: version, Started: time.Now(), Log: log}
}

// SetDecision sets the latest decision. Later calls of SavePlan record its policy and observation.
func (r *Recorder) SetDecision(d joiner.Decision) {
	if r != nil {
		r.last = d
	}
}

// SavePlan writes a plan to one part of the history, Changes or Ends, together with the policy and the observation of the
// latest decision. It returns the path of the file, or "" if it writes none.
func (r *Recorder) SavePlan(part string, plan joiner.Plan) (path string) {
	if r == nil || r.Dir == "" || r.last.Rules == "" { // without Rules, the run has not made any decision
		return ""
	}

	now := time.Now()
	d := r.last
	d.Plan = plan
	d = d.Discreet()
	f := recordFile{in: ring(r.Dir, part), name: filering.Name(now, label(plan)),
		Time: now.UTC(), Run: r.Started.UTC(), Version: r.version, Rules: d.Rules, Report: NewReport(d.Policy, d.Observation, []joiner.Plan{d.Plan})}
	if part == Changes {
		r.change = f
	}

	return r.write(f)
}

// SaveResult adds the outcome to the record of the latest change. SavePlan writes that record before the change begins,
// because the process may be killed in the middle of the change.
func (r *Recorder) SaveResult(err error) {
	if r == nil || r.change.name == "" {
		return
	}
	f := r.change
	f.Result = &result{Time: time.Now().UTC()}
	if err != nil {
		f.Result.Error = err.Error()
	}
	r.change = recordFile{}
	r.write(f)
}

// closeTimeout is how long Close waits for pending writes.
const closeTimeout = time.Second

// Close waits for pending writes, but not longer than closeTimeout.
func (r *Recorder) Close() {
	if r == nil || r.written == nil {
		return
	}
	select {
	case <-r.written:
	case <-time.After(closeTimeout):
	}
}

// write writes a file in the background, after all earlier ones. It does not wait, because the disk may hang.
func (r *Recorder) write(f recordFile) (path string) {
	var text bytes.Buffer
	if err := format.WriteJSON(&text, f.Record); err != nil {
		r.warn(err)
		return ""
	}

	before := r.written
	written := make(chan struct{})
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

// warn logs the first failure, and ignores later ones.
func (r *Recorder) warn(err error) {
	if err != nil {
		r.warned.Do(func() {
			r.Log.Warnf("elastic-etcd explain will not show this run: %v (--history-dir=%s disables the history)", err, statedir.NoHistory)
		})
	}
}

// label returns the part of a file name that says what a plan does.
func label(plan joiner.Plan) string {
	text := string(plan.Step) + "-" + string(plan.Reason)
	if plan.Member != nil {
		text += "-" + plan.Member.ID.String()
	}
	return text
}

// The history has two subdirectories, each with its own size limit. Otherwise a host that is refused every few seconds
// would soon push out the record of why a member was removed.
const (
	Changes = "changes" // steps that change a membership or move data
	Ends    = "ends"    // the last decision of each run
)

// ring returns the file store for one part of the history, Changes or Ends. The number of files is kept small, because
// each write reads the sizes of all files, and a join writes seven times.
func ring(dir, part string) filering.Ring {
	return filering.Ring{Dir: filepath.Join(dir, part), Files: 60, Bytes: MaxBytes}
}

// Files returns the paths of all records in dir. A missing directory is not an error.
func Files(dir string) ([]string, error) {
	if dir == statedir.NoHistory {
		return nil, exit.Usagef("this host keeps no history (--history-dir=%s)", statedir.NoHistory)
	}

	var paths []string
	for _, part := range []string{Changes, Ends} {
		r := ring(dir, part)
		names, err := r.Names()
		switch {
		case errors.Is(err, fs.ErrPermission):
			return nil, exit.Usagef("%w: run this as root", err)
		case err != nil:
			return nil, exit.Unexpected(err)
		}
		for _, name := range names {
			paths = append(paths, filepath.Join(r.Dir, name))
		}
	}

	return paths, nil
}

// HasPrintedStart reports whether the last start that elastic-etcd has allowed on this host was that of a boot script,
// which gets etcd's settings printed. A start before the given time is a leftover. The parameter setting is the value of
// --history-dir.
func HasPrintedStart(setting string, since time.Time) bool {
	dir := statedir.HistoryDir(setting)
	if dir == "" {
		return false
	}

	paths, _ := Files(dir) // a history that cannot be read shows no start
	for _, path := range slices.Backward(paths) {
		r, err := Read(path)
		if err == nil && slices.ContainsFunc(r.Plans, func(p joiner.Plan) bool { return p.Step == joiner.StepEmit }) {
			return r.Policy.Unit == "" && !r.Time.Before(since)
		}
	}
	return false
}
