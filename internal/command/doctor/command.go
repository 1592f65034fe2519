package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
	"github.com/sttts/elastic-etcd/joiner"
)

// Command is one invocation of doctor. The caller reads Host and Proxy before it enters the sandbox.
type Command struct {
	Since, Until time.Time
	Host         Host
	Proxy        proxyenv.Facts
}

// Run passes the report to the function show, and returns an error with the exit status for it.
func (c Command) Run(ctx context.Context, h *host.Host, t *etcdunit.Target, show func(Report) error) error {
	facts, o, err := Gather(ctx, h, t)
	if err != nil {
		return exit.Refused(err)
	}
	if ctx.Err() != nil { // after an interruption, the members would wrongly appear to be down
		return exit.NotNow(context.Cause(ctx))
	}
	statusErr := h.Reporter.WithHintsInFile(host.StatusExit(h.Settings.Policy, o, facts.Present.Status, func(joiner.Status) error { return nil }))
	knowsCluster := facts.Present.Status.Voters > 0 || o.Disk.MemberID != 0
	refused := statusErr != nil && exit.Code(statusErr) != joiner.ExitNotNow
	if refused || !knowsCluster {
		return statusErr
	}
	facts.Since, facts.Until, facts.Host = c.Since, c.Until, c.Host
	facts.Present.Proxy = c.Proxy
	report := New(facts)
	if err := show(report); err != nil {
		return err
	}
	switch {
	case !report.NeedsAction():
		return statusErr
	case statusErr == nil:
		return exit.Silently(exit.CodeFindings)
	}
	return exit.With(exit.CodeFindings, whyNoQuorum(report, joiner.WhyNot(h.Settings.Policy, o).Reason, statusErr))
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
