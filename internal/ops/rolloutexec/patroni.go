package rolloutexec

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// PatroniSteps are the commands that the operator must run because of an old version of Patroni. With authentication, a
// member forgets all logins when it restarts. An old Patroni does not log in again to renew its lease, and so demotes
// its primary. Only patronictl pause prevents that. elastic-etcd prints these commands, and does not run them.
type PatroniSteps struct {
	Pause  []string `json:"pause"`  // before the operation can continue
	Resume []string `json:"resume"` // afterwards
}

// Guard refuses a task that could make a Patroni cluster lose its primary, or prevent it from starting. The session
// calls it before each permit, and in a dry run. The session also calls it before it waits for the hosts, so that a
// refusal comes early, except for a task with IfChanged, which may not restart any member.
func (s *Session) Guard(ctx context.Context, t rollout.Task) error {
	if s.IgnorePatroni || !t.Restarts() {
		return nil
	}

	v, err := s.judgePatroni(ctx, t)
	if err != nil {
		return exit.NotNow(err).WithHint(advice.Text(patroni.RetryHint))
	}

	for _, warning := range v.Warnings() {
		if !slices.ContainsFunc(s.result.PatroniWarnings, warning.Equal) {
			s.result.PatroniWarnings = append(s.result.PatroniWarnings, warning)
			logrole.Warn(s.log, warning)
		}
	}

	// The key of a Patroni node disappears when the node loses its lease, so remember every cluster that was seen.
	for _, c := range v.NeedPause() {
		if !slices.ContainsFunc(s.oldPatronis, func(seen patroni.Cluster) bool { return seen.Dir == c.Dir }) {
			s.oldPatronis = append(s.oldPatronis, c)
		}
	}

	if len(s.oldPatronis) > 0 {
		s.result.Patroni = &PatroniSteps{Pause: append([]string{}, patroni.Pause(v.Exposed)...), Resume: patroni.Resume(s.oldPatronis)}
	}

	s.hasUnpausedPatroni = len(v.Exposed) > 0
	return v.Refusal(s.oldPatronis)
}

// warnOfOutage tells an operator who has yet to accept an outage what it may do to Patroni.
func (c cluster) warnOfOutage(ctx context.Context) {
	v, _ := c.checkPatroni(ctx, c.status.Cluster, joiner.Version{}) // Guard reports an error once the outage is accepted
	for _, warning := range v.OutageWarnings() {
		logrole.Warn(c.log, warning)
	}
}

// judgePatroni checks Patroni against the final version of an upgrade, so that a refusal comes before the first step.
func (s *Session) judgePatroni(ctx context.Context, t rollout.Task) (patroni.Verdict, error) {
	goal, _ := etcdbin.ParseMinor(t.Goal) // only an upgrade has a goal
	v, err := s.checkPatroni(ctx, s.status.Cluster, goal)
	for attempt := 1; err != nil && attempt < patroni.Attempts; attempt++ {
		sleep.For(ctx, time.Second)
		_, _ = s.observe(ctx) // finds the current leader; if this fails, so does the next read
		v, err = s.checkPatroni(ctx, s.status.Cluster, goal)
	}
	return v, err
}

// remindOfPatroni tells the operator how to resume the Patroni clusters that were paused for this session.
func (s *Session) remindOfPatroni() {
	if s.hasUnpausedPatroni || s.DryRun {
		return
	}
	for _, reminder := range (patroni.Verdict{Paused: s.oldPatronis}).Reminders() {
		logrole.WarnWithForm(s.log, reminder.Warning, reminder.Form)
	}
}
