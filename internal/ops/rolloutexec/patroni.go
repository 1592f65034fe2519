package rolloutexec

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// PatroniSteps are the commands that an old Patroni needs of the operator.
type PatroniSteps struct {
	Pause  []string `json:"pause"`  // before the order can go on
	Resume []string `json:"resume"` // afterwards
}

// Guard refuses a task that may cost a cluster of Patroni its primary, or keep it from starting. Carry calls it before
// each turn, and in a dry run. Unless the task has IfChanged, it also does so before it waits for the hosts.
func (s *Session) Guard(ctx context.Context, t rollout.Task) error {
	if s.IgnorePatroni || t.Verb == rollout.Prefer {
		return nil
	}
	v, err := s.judgePatroni(ctx, t)
	if err != nil {
		return exit.NotNow(fmt.Errorf("%w; what to do: run this command again, or with %s", err, patroni.Override))
	}
	for _, warning := range v.Warnings() {
		if !slices.Contains(s.result.PatroniWarnings, warning) {
			s.result.PatroniWarnings = append(s.result.PatroniWarnings, warning)
			s.log.Warn(warning)
		}
	}
	// A node that loses its lease has no key, so the session remembers whom it has seen.
	for _, c := range v.NeedPause() {
		if !slices.ContainsFunc(s.oldPatronis, func(seen patroni.Cluster) bool { return seen.Dir == c.Dir }) {
			s.oldPatronis = append(s.oldPatronis, c)
		}
	}
	if len(s.oldPatronis) > 0 {
		s.result.Patroni = &PatroniSteps{Pause: append([]string{}, patroni.Pause(v.Exposed)...), Resume: patroni.Resume(s.oldPatronis)}
	}
	s.exposed = len(v.Exposed) > 0
	if refusal := v.Refusal(s.oldPatronis); refusal != "" {
		return exit.Refused(errors.New(refusal))
	}
	return nil
}

// judgePatroni judges an upgrade by its goal, so that it is refused before the first step.
func (s *Session) judgePatroni(ctx context.Context, t rollout.Task) (patroni.Verdict, error) {
	goal, _ := etcdbin.ParseMinor(t.Goal) // only an upgrade has one
	v, err := s.checkPatroni(ctx, s.status.Cluster, goal)
	for attempt := 1; err != nil && attempt < patroni.Attempts; attempt++ {
		sleep.For(ctx, time.Second)
		_, _ = s.observe(ctx) // finds the leader anew; the next read reports a failure
		v, err = s.checkPatroni(ctx, s.status.Cluster, goal)
	}
	return v, err
}

// remindOfPatroni says how to end a pause that the session has relied on.
func (s *Session) remindOfPatroni() {
	if s.exposed || s.DryRun {
		return
	}
	for _, reminder := range (patroni.Verdict{Paused: s.oldPatronis}).Reminders() {
		s.log.Warn(reminder)
	}
}
