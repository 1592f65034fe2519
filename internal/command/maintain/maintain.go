// Package maintain implements the command maintain, which a systemd timer runs once a minute on each host. It goes
// through a fixed list of maintenance tasks for this host's member, such as renewing certificates, defragmenting, and
// taking part in a rolling operation. Each task first checks whether it has anything to do, and usually finds nothing.
//
// The package also implements maintain --nospace, with which an operator frees up space in a cluster that has reached
// its quota.
package maintain

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// task is one kind of maintenance. It reports each action with Run.RecordAction, and changes nothing in a dry run.
type task struct {
	name string
	do   func(context.Context, *Run) error
}

// tasks run in this sequence. If one fails, the following ones still run.
var tasks = []task{
	{"rotation", chooseSecret},
	{"certificates", renewCertificates},
	{"data", checkData}, // on a host with a copy of a member's data, the run ends here
	{"vitals", recordSample},
	{"heartbeat", writeHeartbeat}, // before the tasks that may wait for a quorum
	{"lock", releaseStaleLock},    // before the tasks that wait for the restart lock
	{"fsync", syncEarlierDefrag},
	{"auth", switchAuthOn},
	{"size", signSize},
	{"settings", syncSettings},
	{"timeline", keepTimeline},
	{"succession", signSuccession},
	{"silence", recordUnreachable},
	{"learner", promoteLearner}, // after "silence", which records that the member to replace is unreachable
	{"group", maintainGroup},
	{"note", publishHostInfo},
	{"peers", recordPeers},
	{"readiness", publishReadiness},
	{"endpoints", writeEndpoints},
	{"hashes", compareHashes},
	{"defrag", defragment},
	{"snapshot", startSnapshot},   // after "defrag", which would otherwise wait for the snapshot
	{"patroni", releaseElections}, // after the tasks that need a fresh observation, because it may wait
	{"address", returnToAddress},  // after the tasks that need etcd, because it restarts etcd
	{"rejoin", rejoin},
	{"start", reportSkippedStart},
	{"order", joinRollingOperation}, // last, because it runs until the operation is over
}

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
	// Version is the version of elastic-etcd.
	Version string
	// Open connects to the cluster afresh for a rolling operation: see rolloutexec.Participant.Open. If it is nil, the
	// run takes no part in rolling operations.
	Open func(context.Context) (rolloutexec.HostState, error)

	report        Report
	task          string // the name of the task that is running
	hasCopiedData bool   // this host has a copy of another member's data; see checkData
	// observation returns the observation that all tasks share. The first call observes the cluster.
	observation func() (joiner.Observation, error)
	backups     *catalog.BackupFacts // nil until observeBackups is called

	// The parts of etcdapi.API for the tasks that send requests of their own.
	defragAPI  defragAPI
	hashAPI    hashAPI
	silenceAPI silenceAPI
}

// RunTasks runs all tasks. If several fail, the error has the exit status of the first failure that is not temporary.
func (r *Run) RunTasks(ctx context.Context) (Report, error) {
	r.report = Report{DryRun: r.DryRun, Done: []Action{}}
	r.observation = sync.OnceValues(func() (joiner.Observation, error) { return r.Host.Observe(ctx) })
	r.defragAPI, r.hashAPI, r.silenceAPI = r.Host.Client, r.Host.Client, r.Host.Client
	var failed error
	code := joiner.ExitNotNow
	for _, c := range tasks {
		if r.hasCopiedData { // the other tasks would act in the name of the original member
			break
		}
		r.task = c.name
		err := c.do(ctx, r)
		if err == nil {
			continue
		}
		if failed == nil {
			failed = exit.Errorf("%s: %w", c.name, err)
		} else {
			failed = exit.Errorf("%w\n%s: %w", failed, c.name, err)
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

// RecordAction records an action that a task has taken, or would take in a dry run. The text begins with a verb, as in "renew
// member.pem".
func (r *Run) RecordAction(format string, args ...any) {
	r.report.Done = append(r.report.Done, Action{r.task, fmt.Sprintf(format, args...)})
}

// Report is the output of maintain.
type Report struct {
	DryRun bool     `json:"dry_run"`
	Done   []Action `json:"done"`
	// Largest are the prefixes that fill the quota, if --nospace cannot free it.
	Largest []Prefix `json:"largest_prefixes,omitempty"`
}

// Action is one thing that a maintenance task has done. Task is the name of that task.
type Action struct {
	Task string `json:"chore"`
	Text string `json:"text"`
}

// WriteText prints the report as text.
func (r Report) WriteText(w io.Writer) error {
	var b strings.Builder
	lead := "done:"
	if r.DryRun {
		lead = "would"
	}
	for _, d := range r.Done {
		fmt.Fprintln(&b, lead, format.Printable(d.Text))
	}
	if len(r.Done) == 0 {
		b.WriteString("nothing to do\n")
	}
	if len(r.Largest) > 0 {
		b.WriteString("the largest prefixes:\n")
		writePrefixes(&b, r.Largest, "  ")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// DefragOptions are the flags of maintain that control defragmentation.
type DefragOptions struct{ When, Hours, Despite string }

// Parse returns the defragmentation settings, or nil if defragmentation is disabled.
func (o DefragOptions) Parse(env environ.Vars) (*joiner.Defrag, error) {
	hours, err := joiner.ParseHours(o.Hours)
	if err != nil {
		return nil, exit.Usagef("--defrag-hours: %w", err).About("defrag-hours")
	}
	d := &joiner.Defrag{Hours: hours, Now: o.When == "now"}
	for word := range strings.FieldsSeq(strings.ReplaceAll(o.Despite, ",", " ")) {
		risk := joiner.Risk(word)
		if risk != joiner.RiskFewMembers && risk != joiner.RiskDefect {
			return nil, exit.Usagef("--defrag-despite: %q is neither %s nor %s", word, joiner.RiskFewMembers, joiner.RiskDefect).About("defrag-despite")
		}
		d.Despite = append(d.Despite, risk)
	}
	variable := environ.OfFlag("defrag")
	switch {
	case d.Now && env.Get(variable) == "now":
		return nil, exit.Usagef("%s=now would defragment every minute: remove it, and run: elastic-etcd maintain --defrag=now", variable).About("defrag")
	case o.When == "no":
		return nil, nil
	case !d.Now && o.When != "auto" && o.When != "":
		return nil, exit.Usagef("--defrag: %q is not one of auto, now, no", o.When).About("defrag")
	}
	return d, nil
}

// CheckVariables returns the errors that maintain would report for the variables of a host's configuration. Some
// entries may be nil.
func CheckVariables(env environ.Vars) []error {
	value := func(flag string) string { return env.Get(environ.OfFlag(flag)) }
	_, err := DefragOptions{When: value("defrag"), Hours: value("defrag-hours"), Despite: value("defrag-despite")}.Parse(env)
	return []error{err, CheckHashes(cmp.Or(value("hashes"), HashesDaily))}
}

// releaseElections releases the elections of Patroni that a restore or a recovery has held, where that is safe.
func releaseElections(ctx context.Context, r *Run) error {
	o, _ := r.observation() // other tasks report the error
	s, _ := joiner.StatusOf(r.Host.Settings.Policy, o)
	if !s.Quorum || s.Data != joiner.OwnMember || s.Cluster.NoIntent != "" {
		return nil
	}
	releaser := elections.Releaser{Store: r.Host.Store(s.Cluster.ID), DryRun: r.DryRun, Report: func(text string) { r.RecordAction("%s", text) }}
	if err := releaser.Run(ctx); err != nil {
		return exit.NotNow(err)
	}
	return nil
}
