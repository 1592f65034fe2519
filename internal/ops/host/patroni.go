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

// CheckPatroni finds the clusters of Patroni that a restart of all members would hurt. goal is the minor of an upgrade,
// if any. It expects the other hosts to start the same etcd as this one.
func (h *Host) CheckPatroni(ctx context.Context, c joiner.Cluster, goal joiner.Version) (patroni.Verdict, error) {
	return h.judgePatroni(ctx, c.ID, h.restartOf(c.Members, c, goal))
}

// GuardPatroni refuses the restart of this host's member if that would hurt a cluster of Patroni, unless ignore is set.
// goal is the minor of an upgrade, if any. It logs the warnings, and returns them.
//
// A restart may be what repairs etcd. So it only warns while the member is not healthy, or while an alarm may keep
// patronictl from writing the pause.
func (h *Host) GuardPatroni(ctx context.Context, goal joiner.Version, ignore bool) (warnings []string, err error) {
	s, v, err := h.judgeOwnRestart(ctx, goal)
	isSound := s.Takes(s.Own()) && len(s.Alarms()) == 0
	switch refusal := v.Refusal(v.NeedPause()); {
	case err != nil: // as for a user who may read no keys
		warnings = []string{fmt.Sprintf("%v. If %s uses this etcd, pause it while members restart", err, patroni.Old)}
	case refusal != "" && isSound && !ignore:
		return nil, exit.Refused(errors.New(refusal))
	default:
		warnings = append(v.All(), v.Reminders()...)
	}
	for _, warning := range warnings {
		h.warnOfPatroni(warning)
	}
	return warnings, nil
}

// PatroniWarnings says what a restart of this host's member would do to the clusters of Patroni, as far as it can be seen.
func (h *Host) PatroniWarnings(ctx context.Context) []string {
	_, v, err := h.judgeOwnRestart(ctx, joiner.Version{})
	if err != nil {
		h.Reporter.Log.Debug(err)
	}
	return v.All()
}

// WarnOfPatroni is for a restart that a timer or another host's command has asked for.
func (h *Host) WarnOfPatroni(ctx context.Context) {
	for _, warning := range h.PatroniWarnings(ctx) {
		h.warnOfPatroni(warning)
	}
}

// GuardPatroniFromAuth refuses to switch auth on while that may cost a cluster of Patroni its primary. It returns the
// steps that must follow the switch.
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

// judgeOwnRestart finds nothing without a quorum, which the restart reports itself. It tries again after a failed
// read, because other hosts may be restarting their members.
func (h *Host) judgeOwnRestart(ctx context.Context, goal joiner.Version) (s joiner.Status, v patroni.Verdict, err error) {
	for attempt := 1; ; attempt++ {
		o, unobserved := h.Observe(ctx)
		if s, _ = joiner.StatusOf(h.Settings.Policy, o); unobserved != nil || !s.Quorum {
			return s, patroni.Verdict{}, nil
		}
		v, err = h.judgePatroni(ctx, s.Cluster.ID, h.restartOf([]joiner.Member{s.Own()}, s.Cluster, goal))
		if err == nil || attempt == patroni.Attempts {
			return s, v, err
		}
		sleep.For(ctx, time.Second)
	}
}

func (h *Host) restartOf(members []joiner.Member, c joiner.Cluster, goal joiner.Version) patroni.Change {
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

// warnOfPatroni logs each warning once, because a command may ask before each of its steps.
func (h *Host) warnOfPatroni(warning string) {
	if h.lastWarning[warning] == "" {
		h.lastWarning[warning] = warning
		h.Reporter.Log.Warn(warning)
	}
}
