package patroni

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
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
	NextEtcd joiner.Release // the etcd that would start on this host; only CheckAll needs it
	WarnOnce func(Notice)   // a command may repeat a check before each of its steps
}

// RetryHint is the hint for a command that could not look for Patroni.
const RetryHint = "run this command again, or with " + Override

// Recording returns a checker that also appends each of its warnings to a list, for the result of a command.
func (pc Checker) Recording(warnings *[]advice.Warning) Checker {
	warnOnce := pc.WarnOnce
	pc.WarnOnce = func(n Notice) {
		warnOnce(n)
		if !slices.ContainsFunc(*warnings, n.Warning.Equal) {
			*warnings = append(*warnings, n.Warning)
		}
	}
	return pc
}

// CheckAll finds the Patroni clusters that a restart of all members would harm. The parameter goal is the target
// minor version of an upgrade, or zero. CheckAll assumes that the other hosts will start the same etcd as this one.
func (pc Checker) CheckAll(ctx context.Context, c joiner.Cluster, goal joiner.Version) (Verdict, error) {
	return pc.judge(ctx, c.ID, pc.changeOf(c.Members, c, goal))
}

// GuardRestart refuses to restart this host's member if that would harm a Patroni cluster, unless ignore is set. The
// parameter goal is the target minor version of an upgrade, or zero. GuardRestart logs its warnings.
//
// A restart may be the very thing that repairs etcd. So GuardRestart warns instead of refusing if the member is
// unhealthy, or if an alarm could prevent patronictl from pausing the cluster.
func (pc Checker) GuardRestart(ctx context.Context, goal joiner.Version, ignore bool) error {
	s, v, err := pc.judgeOwnRestart(ctx, goal)
	if refusal := v.Refusal(v.NeedPause()); err == nil && refusal != nil && needsNoRepair(s) && !ignore {
		return refusal
	}
	pc.warn(v, err)
	return nil
}

// CheckStop applies the rule of GuardRestart to a member that somebody else is about to stop, as for a reboot.
func (pc Checker) CheckStop(ctx context.Context, s joiner.Status, o joiner.Observation) error {
	if !canJudgeStop(s) {
		return nil
	}

	v, err := pc.judgeStop(ctx, s, o, joiner.Version{})
	refuses := s.IsHealthy(s.Own()) // otherwise the reboot may be what repairs the member
	if refuses && err != nil && !etcdapi.IsDenied(err) {
		return exit.NotNow(err).WithHint(advice.Text("run this command again"))
	}

	if refusal := v.stopRefusal(); refuses && refusal != nil {
		return refusal
	}
	pc.warn(v, err)
	return nil
}

// stopWarningTime limits the search of WarnOfStop, which a shutdown waits for.
const stopWarningTime = 5 * time.Second

// WarnOfStop is CheckStop for a stop that happens in any case.
func (pc Checker) WarnOfStop(ctx context.Context, s joiner.Status, o joiner.Observation) {
	if !canJudgeStop(s) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, stopWarningTime)
	defer cancel()
	pc.warn(pc.judgeStop(ctx, s, o, joiner.Version{}))
}

func canJudgeStop(s joiner.Status) bool { return s.Quorum && s.Self != 0 && s.Cluster.API != "v2" }

// warn logs the findings of a verdict. If err is not nil, it warns instead that the search has failed.
func (pc Checker) warn(v Verdict, err error) {
	notices := slices.Concat(v.notices(), v.Reminders())
	if err != nil { // for example, the user is not allowed to read keys
		text := fmt.Sprintf("%v. If %s uses this etcd, pause it while members restart", err, Old)
		notices = []Notice{{Text: text}}
	}

	for _, n := range notices {
		pc.WarnOnce(n)
	}
}

// WarnOfRestart logs the findings of RestartWarnings.
func (pc Checker) WarnOfRestart(ctx context.Context) {
	for _, n := range pc.restartNotices(ctx) {
		pc.WarnOnce(n)
	}
}

// RestartWarnings describes what a restart of this host's member would do to Patroni clusters, as far as that can be
// determined.
func (pc Checker) RestartWarnings(ctx context.Context) []advice.Warning {
	return warningsOf(pc.restartNotices(ctx))
}

func (pc Checker) restartNotices(ctx context.Context) []Notice {
	_, v, err := pc.judgeOwnRestart(ctx, joiner.Version{})
	if err != nil {
		pc.Log.Debug(err)
	}
	return v.notices()
}

// needsNoRepair reports whether this host's member is healthy, and the cluster has no alarm.
func needsNoRepair(s joiner.Status) bool { return s.IsHealthy(s.Own()) && len(s.Alarms()) == 0 }

// GuardAuth refuses to enable auth if a Patroni cluster could lose its primary as a result. Otherwise it
// returns the steps that the operator must take after auth is enabled.
func (pc Checker) GuardAuth(ctx context.Context, c joiner.Cluster) (afterwards []Notice, err error) {
	v, err := pc.judge(ctx, c.ID, Change{EnablesAuth: true, Running: Releases(c.Members)})
	if err != nil {
		return nil, exit.NotNow(err).WithHint(advice.Text(RetryHint))
	}
	if refusal := v.Refusal(v.NeedPause()); refusal != nil {
		return nil, refusal
	}
	return v.Reminders(), nil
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
		v, err = pc.judgeStop(ctx, s, o, goal)
		if err == nil || attempt == Attempts {
			return s, v, err
		}
		sleep.For(ctx, time.Second)
	}
}

func (pc Checker) judgeStop(ctx context.Context, s joiner.Status, o joiner.Observation, goal joiner.Version,
) (Verdict, error) {
	pc.NextEtcd = o.EtcdRelease
	return pc.judge(ctx, s.Cluster.ID, pc.changeOf([]joiner.Member{s.Own()}, s.Cluster, goal))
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
		const text = "the cluster has too many keys and leases to find every Patroni: if you have " + Old +
			", pause it while members restart"
		pc.WarnOnce(Notice{Text: text})
	}
	return v, nil
}
