package patroni

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Checker finds out what a restart of members, or enabling auth, would do to Patroni clusters.
type Checker struct {
	API  Store
	Root string // the directory that contains /etc, or "" for /
	Log  *logrus.Logger

	Observe  func(context.Context) (joiner.Status, joiner.Observation, error)
	NextEtcd joiner.Release       // the etcd that would start on this host; only CheckAll needs it
	WarnOnce func(advice.Warning) // a command may repeat a check before each of its steps
}

// RetryHint is the hint for a command that could not look for Patroni.
const RetryHint = "run this command again, or with " + Override

// CheckAll finds the Patroni clusters that a restart of all members would harm. The parameter goal is the target
// minor version of an upgrade, or zero. CheckAll assumes that the other hosts will start the same etcd as this one.
func (pc Checker) CheckAll(ctx context.Context, c joiner.Cluster, goal joiner.Version) (Verdict, error) {
	return pc.judge(ctx, c.ID, pc.changeOf(c.Members, c, goal))
}

// GuardRestart refuses to restart this host's member if that would harm a Patroni cluster, unless ignore is set. The
// parameter goal is the target minor version of an upgrade, or zero. GuardRestart logs its warnings, and also returns
// them.
//
// A restart may be the very thing that repairs etcd. So GuardRestart warns instead of refusing if the member is
// unhealthy, or if an alarm could prevent patronictl from pausing the cluster.
func (pc Checker) GuardRestart(ctx context.Context, goal joiner.Version, ignore bool) (warnings []advice.Warning, err error) {
	s, v, err := pc.judgeOwnRestart(ctx, goal)
	switch refusal := v.Refusal(v.NeedPause()); {
	case err != nil: // for example, the user is not allowed to read keys
		warnings = []advice.Warning{{Text: fmt.Sprintf("%v. If %s uses this etcd, pause it while members restart", err, Old)}}
	case refusal != nil && needsNoRepair(s) && !ignore:
		return nil, refusal
	default:
		warnings = v.AllWarnings()
		for _, reminder := range v.Reminders() {
			warnings = append(warnings, advice.Warning{Text: reminder.String()})
		}
	}

	for _, warning := range warnings {
		pc.WarnOnce(warning)
	}

	return warnings, nil
}

// RestartWarnings describes what a restart of this host's member would do to Patroni clusters, as far as that can be
// determined.
func (pc Checker) RestartWarnings(ctx context.Context) []advice.Warning {
	_, v, err := pc.judgeOwnRestart(ctx, joiner.Version{})
	if err != nil {
		pc.Log.Debug(err)
	}
	return v.AllWarnings()
}

// needsNoRepair reports whether this host's member is healthy, and the cluster has no alarm.
func needsNoRepair(s joiner.Status) bool { return s.Takes(s.Own()) && len(s.Alarms()) == 0 }

// GuardAuth refuses to enable auth if a Patroni cluster could lose its primary as a result. Otherwise it
// returns the steps that the operator must take after auth is enabled.
func (pc Checker) GuardAuth(ctx context.Context, c joiner.Cluster) (afterwards []string, err error) {
	v, err := pc.judge(ctx, c.ID, Change{EnablesAuth: true, Running: Releases(c.Members)})
	if err != nil {
		return nil, exit.NotNow(err).WithHint(advice.Text(RetryHint))
	}
	if refusal := v.Refusal(v.NeedPause()); refusal != nil {
		return nil, refusal
	}
	return advice.Strings(v.Reminders()), nil
}

// judgeOwnRestart assesses how a restart of this host's member affects Patroni. Without a quorum it finds nothing
// wrong, because the restart reports that problem itself. It retries a failed read, because other hosts may be
// restarting their members.
func (pc Checker) judgeOwnRestart(ctx context.Context, goal joiner.Version) (s joiner.Status, v Verdict, err error) {
	for attempt := 1; ; attempt++ {
		var o joiner.Observation
		if s, o, err = pc.Observe(ctx); err != nil || !s.Quorum {
			return s, Verdict{}, nil
		}
		pc.NextEtcd = o.EtcdRelease
		v, err = pc.judge(ctx, s.Cluster.ID, pc.changeOf([]joiner.Member{s.Own()}, s.Cluster, goal))
		if err == nil || attempt == Attempts {
			return s, v, err
		}
		sleep.For(ctx, time.Second)
	}
}

func (pc Checker) changeOf(members []joiner.Member, c joiner.Cluster, goal joiner.Version) Change {
	ch := Change{Running: Releases(c.Members), Replaced: Releases(members), Next: pc.NextEtcd}
	voters := filter.Drop(c.Members, func(m joiner.Member) bool { return m.Learner })
	ch.Outage = len(voters) < 3 && slices.ContainsFunc(members, func(m joiner.Member) bool { return m.ID != 0 && !m.Learner })
	if goal.Known() {
		ch.Next = Latest(goal)
	}
	return ch
}

func (pc Checker) judge(ctx context.Context, etcd joiner.ID, ch Change) (Verdict, error) {
	v, partial, err := Check(ctx, pc.API, etcd, pc.Root, ch)
	if err != nil {
		return Verdict{}, fmt.Errorf("look for Patroni: %w", err)
	}
	if partial {
		pc.WarnOnce(advice.Warning{Text: "the cluster has too many keys and leases to find every Patroni: if you have " + Old + ", pause it while members restart"})
	}
	return v, nil
}
