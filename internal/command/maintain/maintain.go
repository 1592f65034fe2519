// Package maintain does the upkeep of this host's member. Each chore first checks whether it is due,
// which it rarely is.
package maintain

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// chore is one kind of upkeep. It reports what it does by Run.Did, and changes nothing in a dry run.
type chore struct {
	name string
	do   func(context.Context, *Run) error
}

// chores run in this order. The failure of one does not keep the next from running.
var chores = []chore{
	{"rotation", followRotation},
	{"certificates", renewCertificates},
	{"data", checkData}, // on a host with a copy of a member's data, the run ends here
	{"vitals", recordVitals},
	{"lock", releaseStaleLock}, // before those that wait for the restart lock
	{"auth", switchAuthOn},
	{"size", signSize},
	{"succession", signSuccession},
	{"silence", recordSilence},
	{"learner", promoteLearner}, // after silence, whose record shows that the member to replace is dead
	{"group", followGroup},
	{"note", publishNote},
	{"readiness", publishReadiness},
	{"endpoints", writeEndpoints},
	{"hashes", compareHashes},
	{"defrag", defragment},
	{"snapshot", startSnapshot},  // after defrag, which would wait for it
	{"address", returnToAddress}, // after those that need etcd, because it restarts it
	{"order", followOrders},      // last, because it stays
}

// observer makes a new observation, as host.Host.Observe does.
type observer func(context.Context) (joiner.Observation, error)

// Run is one run of all chores.
type Run struct {
	Host   *host.Host
	DryRun bool
	Defrag *joiner.Defrag // nil switches the defragmentation off
	Hashes string         // when to compare them
	// Endpoints is the file to keep current, if it has a path.
	Endpoints endpoints.File
	// Unit runs etcd. It is the zero value if etcd has none.
	Unit *etcdunit.Target
	// Version is that of elastic-etcd.
	Version string
	// Open is rolloutexec.Follower.Open. Without it, no order is followed.
	Open func(context.Context) (rolloutexec.Fresh, error)

	report  Report
	chore   string // the one that runs
	hasCopy bool   // see checkData
	// look returns the observation that all chores share. Its first call makes it.
	look func() (joiner.Observation, error)
}

// All runs the chores. The error has the exit code of the worst failure.
func (r *Run) All(ctx context.Context) (Report, error) {
	r.report = Report{DryRun: r.DryRun, Done: []Action{}}
	r.look = sync.OnceValues(func() (joiner.Observation, error) { return r.Host.Observe(ctx) })
	var failures []error
	code := joiner.ExitNotNow
	for _, c := range chores {
		if r.hasCopy { // the other chores would act in the name of the original
			break
		}
		r.chore = c.name
		err := c.do(ctx, r)
		if err == nil {
			continue
		}
		failures = append(failures, fmt.Errorf("%s: %w", c.name, err))
		if _, classified := errors.AsType[*exit.Error](err); !classified {
			err = exit.Unexpected(err)
		}
		if code == joiner.ExitNotNow {
			code = exit.Code(err)
		}
	}
	if len(failures) > 0 {
		return r.report, exit.With(code, errors.Join(failures...))
	}
	return r.report, nil
}

// Did records what a chore has done, or would do in a dry run. The text begins with a verb, as in
// "renew member.pem".
func (r *Run) Did(format string, args ...any) {
	r.report.Done = append(r.report.Done, Action{r.chore, fmt.Sprintf(format, args...)})
}
