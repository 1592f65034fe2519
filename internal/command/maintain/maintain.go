package maintain

import (
	"context"
	"fmt"
	"sync"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Run is one run of all maintenance tasks.
type Run struct {
	Host   *host.Host
	DryRun bool
	Defrag *joiner.Defrag // nil disables defragmentation
	Hashes string         // the value of --hashes
	// Endpoints is the file to keep up to date. It is ignored if its path is empty.
	Endpoints endpoints.File
	// Unit is the systemd unit that runs etcd. It is the zero value if there is none.
	Unit *etcdunit.Target
	// Snapshots has this host's settings for the snapshot before a compaction.
	Snapshots snapshots.Job
	// Version is the version of elastic-etcd.
	Version string
	// OnlyRenews limits the run to the certificates.
	OnlyRenews bool
	// Open connects to the cluster afresh for a rolling operation: see rolloutexec.Participant.Open. If it is nil, the
	// run takes no part in rolling operations.
	Open func(context.Context) (rolloutexec.HostState, error)

	report     Report
	tasks      []task // the table, which a task cannot name without an initialization cycle
	task       string // the name of the task that is running
	isDisowned bool   // this host's data is not that of a member; see checkData
	hasHealed  bool   // a task has stopped etcd or cleared an alarm, so what the run has observed is outdated

	verdict          *divergence.Verdict // nil until knownVerdict is called
	sample           joiner.Divergence   // from compareKeys
	isVerdictUnsaved bool                // applyVerdict has failed to write its file
	hasMovedLeader   bool                // away from an outvoted member, which the shared observation still shows as the leader

	// observation returns the observation that all tasks share. The first call observes the cluster.
	observation func() (joiner.Observation, error)
	// latest differs from the shared observation once a task has observed again.
	latest  joiner.Observation
	backups *snapcatalog.BackupFacts // nil until observeBackups is called

	// The parts of etcdapi.API for the tasks that send requests of their own.
	defragAPI    defragAPI
	hashAPI      hashAPI
	spaceAPI     noSpaceAPI
	downSinceAPI downSinceAPI
	database     func(context.Context) ownDatabase
}

// RunTasks runs all tasks. If several fail, the error has the exit status of the first failure that is not temporary.
func (r *Run) RunTasks(ctx context.Context) (Report, error) {
	r.report = Report{DryRun: r.DryRun, Done: []Action{}}
	r.tasks = tasks
	if r.OnlyRenews {
		r.tasks = filter.Keep(tasks, func(t task) bool { return t.renews })
	}

	r.observation = sync.OnceValues(func() (joiner.Observation, error) {
		_, o, err := r.observe(ctx)
		return o, err
	})
	r.defragAPI = r.Host.Client()
	r.hashAPI = r.Host.Client()
	r.spaceAPI = r.Host.Client()
	r.downSinceAPI = r.Host.Client()
	r.database = func(ctx context.Context) ownDatabase {
		return databaseFile{backup.LiveView(ctx, r.Host.Settings().Policy.DataDir)}
	}

	var failed error
	code := joiner.ExitNotNow
	for _, t := range r.tasks {
		if r.isDisowned || r.hasHealed { // the other tasks would act in the name of the real member, or on outdated facts
			break
		}

		err := r.runTask(ctx, t)
		switch {
		case err == nil && r.hasHealed: // the earlier failures would ask the operator to do the same
			return r.report, nil
		case err == nil:
			continue
		}

		if failed == nil {
			failed = exit.Errorf("%s: %w", t.name, err)
		} else {
			failed = exit.Errorf("%w; %s: %w", failed, t.name, err)
		}
		if code == joiner.ExitNotNow {
			code = exit.Code(err)
		}
	}

	if failed != nil {
		return r.report, exit.With(code, failed)
	}

	return r.report, nil
}

// runTask runs a task if all its needs are met.
func (r *Run) runTask(ctx context.Context, t task) error {
	for _, n := range t.needs {
		if !n.isMet(r) {
			r.Host.Log().Debugf("skipping the task %q, because it needs %s", t.name, n.what)
			return nil
		}
	}

	r.task = t.name
	return t.do(ctx, r)
}

// observe makes a new observation.
func (r *Run) observe(ctx context.Context) (joiner.Status, joiner.Observation, error) {
	s, o, err := r.Host.Observe(ctx)
	if err == nil {
		r.latest = o
	}
	return s, o, err
}

// update makes o, the last observation of a procedure of package joiner, the latest one. It ignores the zero value,
// which a procedure returns if it has ended before it could observe.
func (r *Run) update(o joiner.Observation) {
	if o.Disk.State != "" {
		r.latest = o
	}
}

// observed returns the shared observation without its error, which would otherwise be reported once for each task. A
// failed observation shows no cluster.
func (r *Run) observed() joiner.Observation {
	o, _ := r.observation()
	return o
}

// status returns the status that all tasks share. If no cluster was found, it has neither a quorum nor members.
func (r *Run) status() joiner.Status {
	s, _ := joiner.StatusOf(r.Host.Settings().Policy, r.observed())
	return s
}

// Change calls write, and records the action if that succeeds. In a dry run, it only records the action.
func (r *Run) Change(action string, write func() error) error {
	if !r.DryRun {
		if err := write(); err != nil {
			return err
		}
	}

	r.RecordAction("%s", action)
	return nil
}

// RecordAction records an action that a task has taken, or would take in a dry run. The text begins with a verb, as in "renew
// member.pem".
func (r *Run) RecordAction(format string, args ...any) {
	r.report.Done = append(r.report.Done, Action{Task: r.task, Text: fmt.Sprintf(format, args...)})
}

// recordAbout is like RecordAction, for a text that has nameOf(m).
func (r *Run) recordAbout(m joiner.Member, format string, args ...any) {
	r.report.Done = append(r.report.Done, Action{Task: r.task, Text: fmt.Sprintf(format, args...), member: &m})
}

// moveLeader is like Change, for a transfer of the leadership.
func (r *Run) moveLeader(next joiner.Member, move func() error) error {
	if !r.DryRun {
		if err := move(); err != nil {
			return err
		}
	}

	r.recordAbout(next, "move the leadership to %s", nameOf(next))
	return nil
}

// Report is the output of maintain.
type Report struct {
	DryRun bool     `json:"dry_run"`
	Done   []Action `json:"done"`
	// Largest are the prefixes that fill the quota, if --nospace cannot free it.
	Largest []Prefix `json:"largest_prefixes,omitempty"`

	acceptsWritesAgain bool // --nospace has cleared the last alarm, and the databases are known to be below their quotas
}

// Action is one thing that a maintenance task has done. Task is the name of that task.
type Action struct {
	Task string `json:"chore"`
	Text string `json:"text"`

	member *joiner.Member // the one that Text names, or nil
}
