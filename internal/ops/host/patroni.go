package host

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// CheckPatroni finds the Patroni clusters that a restart of all members would harm. The parameter goal is the target
// minor version of an upgrade, or zero. CheckPatroni assumes that the other hosts will start the same etcd as this one.
func (h *Host) CheckPatroni(ctx context.Context, c joiner.Cluster, goal joiner.Version) (patroni.Verdict, error) {
	return h.judgePatroni(ctx, c.ID, h.patroniChangeOf(c.Members, c, goal))
}

// GuardPatroni refuses to restart this host's member if that would harm a Patroni cluster, unless ignore is set. The
// parameter goal is the target minor version of an upgrade, or zero. GuardPatroni logs its warnings, and also returns
// them.
//
// A restart may be the very thing that repairs etcd. So GuardPatroni warns instead of refusing if the member is
// unhealthy, or if an alarm could prevent patronictl from pausing the cluster.
func (h *Host) GuardPatroni(ctx context.Context, goal joiner.Version, ignore bool) (warnings []string, err error) {
	s, v, err := h.judgeOwnRestart(ctx, goal)
	isHealthy := s.Takes(s.Own()) && len(s.Alarms()) == 0
	switch refusal := v.Refusal(v.NeedPause()); {
	case err != nil: // for example, the user is not allowed to read keys
		warnings = []string{fmt.Sprintf("%v. If %s uses this etcd, pause it while members restart", err, patroni.Old)}
	case refusal != "" && isHealthy && !ignore:
		return nil, exit.Refused(errors.New(refusal))
	default:
		warnings = append(v.AllWarnings(), v.Reminders()...)
	}
	for _, warning := range warnings {
		h.warnOfPatroni(warning)
	}
	return warnings, nil
}

// PatroniWarnings describes what a restart of this host's member would do to Patroni clusters, as far as that can be
// determined.
func (h *Host) PatroniWarnings(ctx context.Context) []string {
	_, v, err := h.judgeOwnRestart(ctx, joiner.Version{})
	if err != nil {
		h.Reporter.Log.Debug(err)
	}
	return v.AllWarnings()
}

// WarnOfPatroni logs the PatroniWarnings. It is for a restart that was requested by a timer or by a command on another
// host.
func (h *Host) WarnOfPatroni(ctx context.Context) {
	for _, warning := range h.PatroniWarnings(ctx) {
		h.warnOfPatroni(warning)
	}
}

// GuardPatroniFromAuth refuses to enable auth if a Patroni cluster could lose its primary as a result. Otherwise it
// returns the steps that the operator must take after auth is enabled.
func (h *Host) GuardPatroniFromAuth(ctx context.Context, c joiner.Cluster) (afterwards []string, err error) {
	v, err := h.judgePatroni(ctx, c.ID, patroni.Change{EnablesAuth: true, Running: patroni.Releases(c.Members)})
	if err != nil {
		return nil, exit.NotNow(fmt.Errorf("%w; what to do: run this command again, or with %s", err, patroni.Override))
	}
	if refusal := v.Refusal(v.NeedPause()); refusal != "" {
		return nil, exit.Refused(errors.New(refusal))
	}
	return v.Reminders(), nil
}

// judgeOwnRestart assesses how a restart of this host's member affects Patroni. Without a quorum it finds nothing
// wrong, because the restart reports that problem itself. It retries a failed read, because other hosts may be
// restarting their members.
func (h *Host) judgeOwnRestart(ctx context.Context, goal joiner.Version) (s joiner.Status, v patroni.Verdict, err error) {
	for attempt := 1; ; attempt++ {
		o, observeErr := h.Observe(ctx)
		if s, _ = joiner.StatusOf(h.Settings.Policy, o); observeErr != nil || !s.Quorum {
			return s, patroni.Verdict{}, nil
		}
		v, err = h.judgePatroni(ctx, s.Cluster.ID, h.patroniChangeOf([]joiner.Member{s.Own()}, s.Cluster, goal))
		if err == nil || attempt == patroni.Attempts {
			return s, v, err
		}
		sleep.For(ctx, time.Second)
	}
}

func (h *Host) patroniChangeOf(members []joiner.Member, c joiner.Cluster, goal joiner.Version) patroni.Change {
	ch := patroni.Change{Running: patroni.Releases(c.Members), Replaced: patroni.Releases(members), Next: h.Last.EtcdRelease}
	if goal.Known() {
		ch.Next = patroni.Latest(goal)
	}
	return ch
}

func (h *Host) judgePatroni(ctx context.Context, etcd joiner.ID, ch patroni.Change) (patroni.Verdict, error) {
	v, partial, err := patroni.Check(ctx, h.API, etcd, h.Root, ch)
	if err != nil {
		return patroni.Verdict{}, fmt.Errorf("look for Patroni: %w", err)
	}
	if partial {
		h.warnOfPatroni("the cluster has too many keys and leases to find every Patroni: if you have " + patroni.Old + ", pause it while members restart")
	}
	return v, nil
}

// warnOfPatroni logs each warning only once, because a command may repeat the check before each of its steps.
func (h *Host) warnOfPatroni(warning string) {
	if h.lastWarning[warning] == "" {
		h.lastWarning[warning] = warning
		h.Reporter.Log.Warn(warning)
	}
}
