package doctor

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/diagnosis"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/background"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
	"github.com/sttts/elastic-etcd/joiner"
)

// Command is one invocation of doctor. The caller reads Host and Own before it enters the sandbox.
type Command struct {
	Since, Until time.Time
	Host         Host
	Own          diagnosis.Host
	Printer      output.Printer
}

// Run prints the report, and returns an error with the exit status for it.
func (c Command) Run(ctx context.Context, h *host.Host, t *etcdunit.Target) error {
	limited, cancel := context.WithTimeout(ctx, budget.Total)
	defer cancel()
	journal := background.Start(func() healthlog.Journal { return c.readJournal(limited) })

	var markers Markers
	began := time.Now()
	d, err := c.Own.Diagnose(ctx, h, t, budget, func(ctx context.Context) (joiner.Status, joiner.Observation, error) {
		o, err := observe(ctx, began.Add(observeBudget), h.Observe)
		return joiner.Status{}, o, err
	})
	if err != nil {
		return err
	}

	if exit.Code(d.Failure()) == joiner.ExitNotConfigured && d.Unadopted == nil {
		return d.NoStatus
	}

	knowsCluster := d.Status.Voters > 0 || d.Disk.MemberID != 0
	isRefused := d.NoStatus != nil && d.NoStatus.Code != joiner.ExitNotNow
	if isRefused || !knowsCluster { // there is no past to report on
		if c.Printer.IsText() {
			err = c.Printer.Result("the report", screen.DrawFunc(Report{Risks: d.Findings, unadopted: d.Unadopted}.drawTroubles))
		}
		return cmp.Or(err, d.Failure())
	}

	if d.Status.Quorum && d.Status.Cluster.API == "v3" {
		reading, cancel := context.WithTimeout(ctx, budget.Reads)
		defer cancel()
		markers = readMarkers(reading, h.Store(d.Status.Cluster.ID))
	}

	facts := Facts{Since: c.Since, Until: c.Until, Host: c.Host, Markers: markers, Present: d}
	if d.Past.Last.IsZero() {
		facts.Journal, _ = journal.Await(ctx) // it has its own time limit
	}

	report := New(facts)
	return cmp.Or(c.Printer.Result("the report", report), report.result(d.Failure()))
}

// result returns the error with the exit status. failure is why this host has no quorum, or nil.
func (r Report) result(failure error) error {
	switch failed, _ := errors.AsType[*exit.Error](failure); {
	case r.NeedsAction() && failed != nil:
		failed.Code = exit.CodeFindings
	case r.NeedsAction():
		return exit.Silently(exit.CodeFindings)
	case failed == nil && len(r.Outages)+len(r.Incidents) > 0:
		return exit.Silently(exit.CodeFragile)
	}
	return failure
}

// readJournal stands in for the history, which an unadopted host lacks.
func (c Command) readJournal(ctx context.Context) healthlog.Journal {
	if c.Own.Unadopted == nil {
		return healthlog.Journal{}
	}
	return healthlog.ReadJournal(ctx, c.Own.Unadopted.Unit, incident.Period{From: c.Since, To: cmp.Or(c.Until, time.Now())})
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

// doctor promises to finish within five seconds, unless it waits for slow members, or its own host is slow. One observation of
// the cluster takes two seconds if a member is unreachable.
var budget = diagnosis.Budget{Total: 4400 * time.Millisecond, Reads: 800 * time.Millisecond}

// observeBudget limits the observations, of which there may be two.
const observeBudget = 3500 * time.Millisecond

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
