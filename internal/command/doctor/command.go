package doctor

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/util/background"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
	"github.com/sttts/elastic-etcd/joiner"
)

// Command is one invocation of doctor. The caller reads Host, Proxy and Own before it enters the sandbox.
type Command struct {
	Since, Until  time.Time
	Host          Host
	Proxy         proxyenv.Facts
	Own           risk.OwnHost
	Unadopted     *firstaid.Host // nil on a configured host
	IsForTerminal bool
}

// Run passes the report to the function show, and returns an error with the exit status for it.
func (c Command) Run(ctx context.Context, h *host.Host, t *etcdunit.Target, show func(Report) error) error {
	limited, cancel := context.WithTimeout(ctx, readBudget)
	defer cancel()
	outlook := background.Start(func() risk.Outlook { return c.lookAhead(limited, h, t) })
	journal := background.Start(func() []incident.Line { return c.readJournal(limited) })

	facts, o, err := Gather(ctx, h, t)
	if err != nil {
		return exit.Refused(err)
	}

	if ctx.Err() != nil { // after an interruption, the members would wrongly appear to be down
		return exit.NotNow(context.Cause(ctx))
	}

	o = c.Own.WithLaterBackup(ctx, o, facts.Present.Status)
	statusErr := h.Reporter().WithHintsInFile(host.RequireQuorum(h.Settings().Policy, o, facts.Present.Status))
	statusErr = c.Own.WithBackups(ctx, o).Explain(statusErr, t.Name, o)
	knowsCluster := facts.Present.Status.Voters > 0 || o.Disk.MemberID != 0
	refused := statusErr != nil && exit.Code(statusErr) != joiner.ExitNotNow
	diagnosis := c.diagnose(h, facts, o)
	if refused || !knowsCluster {
		return diagnosis.Explain(statusErr)
	}

	facts.Since = c.Since
	facts.Until = c.Until
	facts.Host = c.Host
	facts.Present.Proxy = c.Proxy
	facts.Present.Job = c.Own.Job
	facts.Present.Outlook, _ = outlook.Await(limited)
	if facts.Past.Last.IsZero() {
		facts.Journal, _ = journal.Await(ctx) // it has its own time limit
	}

	report := New(facts)
	if c.Unadopted != nil {
		report = report.withFirstAid(diagnosis, c.Unadopted.Invocation)
	}
	if err := show(report); err != nil {
		return err
	}

	switch {
	case diagnosis.HasTrouble() && c.IsForTerminal: // the screen has said it all
		return exit.Silently(exit.CodeFindings)
	case !report.NeedsAction():
		return statusErr
	case statusErr == nil:
		return exit.Silently(exit.CodeFindings)
	}

	return exit.With(exit.CodeFindings, whyNoQuorum(report, joiner.WhyNot(h.Settings().Policy, o).Reason, statusErr))
}

// whyNoQuorum returns the error to print after the report if there is no quorum. statusErr is the error
// that elastic-etcd status would return. It is used only if it may add something to the report, for
// example that access was denied. Otherwise the result just points to the report.
func whyNoQuorum(r Report, reason joiner.Reason, statusErr error) error {
	unreachable := reason == joiner.ClusterNoQuorum || reason == joiner.ClusterUnreachable
	switch {
	case r.QuorumLost:
		return fmt.Errorf("etcd has no quorum: the report says what to do (%s)", reason)
	case r.ExplainsNoQuorum() && unreachable:
		return fmt.Errorf("this host cannot reach a quorum: the report says what to check (%s)", reason)
	}
	return statusErr
}

// ParsePeriod returns the times of --since and --until. The result until is zero if the report extends to
// the present. An empty period is an error, because its report would look like that of a healthy
// cluster.
func ParsePeriod(sinceFlag, untilFlag string, hasSince bool, now time.Time) (since, until time.Time, err error) {
	if since, err = timespec.Parse(sinceFlag, now); err != nil {
		return since, until, exit.Usagef("--since=%q: %v", sinceFlag, err)
	}

	if since.After(now) {
		return since, until, exit.Usagef("--since=%s is in the future", sinceFlag)
	}

	if untilFlag == "" {
		return since, until, nil
	}

	until, err = timespec.Parse(untilFlag, now)
	switch {
	case err != nil:
		return since, until, exit.Usagef("--until=%q: %v", untilFlag, err)
	case !until.Before(now):
		return since, time.Time{}, nil
	case !hasSince:
		return until.Add(-24 * time.Hour), until, nil
	case !until.After(since):
		const layout = time.DateTime + " MST"
		return since, until, exit.Usagef("--until (%s) is not after --since (%s)", until.In(now.Location()).Format(layout), since.In(now.Location()).Format(layout))
	}

	return since, until, nil
}

// doctor promises to finish within five seconds, unless it waits for slow members. One observation of the cluster takes
// two seconds if a member is unreachable.
const (
	// The cluster is observed once or twice (see observe), and then the history and the risks are read. observeBudget
	// limits the observations, and readBudget limits the observations and the reads together. Both are measured from
	// the start of Gather.
	observeBudget = 3500 * time.Millisecond
	readBudget    = 4400 * time.Millisecond
	// minReadTime is granted to the reads even after a slow observation. Otherwise they would time out immediately, and
	// a healthy etcd would appear to hang.
	minReadTime = 800 * time.Millisecond
	// readGrace gives a read that has hit its deadline the time to return a partial result.
	readGrace = 200 * time.Millisecond
)

// Gather reads the history and the current state of the cluster. It changes nothing. The caller must fill in Since,
// Until and Host.
func Gather(ctx context.Context, h *host.Host, t *etcdunit.Target) (Facts, joiner.Observation, error) {
	began := time.Now()
	o, err := observe(ctx, began.Add(observeBudget), h.Observe)
	if err != nil {
		return Facts{}, o, err
	}

	ctx, cancel := context.WithTimeout(ctx, max(readBudget-time.Since(began), minReadTime))
	defer cancel()
	past := background.Start(func() healthlog.History { return h.Health().Read(ctx, o) })
	f := Facts{Disk: o.Disk}
	var reads sync.WaitGroup
	if s, _ := joiner.StatusOf(h.Settings().Policy, o); s.Quorum && s.Cluster.API == "v3" {
		reads.Go(func() { f.Markers = readMarkers(ctx, h.Store(s.Cluster.ID)) })
	}

	f.Present = risk.Gather(ctx, h, t, o)
	reads.Wait()
	deadline, _ := ctx.Deadline()
	// The read gets some more time, and is then abandoned, because a context cannot interrupt a read from a stalled disk.
	graceful, stop := context.WithTimeout(context.WithoutCancel(ctx), max(time.Until(deadline), 0)+readGrace)
	defer stop()
	var finished bool
	if f.Past, finished = past.Await(graceful); !finished {
		late := errors.New("the read timed out")
		f.Past = healthlog.History{OwnErr: late, ListErr: late}
	}

	f.Now = time.Now()
	return f, o, nil
}

// observe observes the cluster. If enough voters answer but they have no quorum, an election may be in progress, so it
// tries once more. It returns the second observation only if that one has a quorum.
func observe(ctx context.Context, until time.Time, observeOnce host.ObserveFunc) (joiner.Observation, error) {
	s, o, err := observeOnce(ctx)
	mayBeElecting := !s.Quorum && s.Healthy > s.Voters/2
	if err != nil || !mayBeElecting {
		return o, err
	}

	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	sleep.For(ctx, host.RetryPause)
	if ctx.Err() != nil {
		return o, nil
	}

	s, again, err := observeOnce(ctx)
	if err != nil || !s.Quorum {
		return o, nil
	}

	return again, nil
}
